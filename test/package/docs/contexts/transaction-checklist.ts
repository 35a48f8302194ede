import { Column, Entity, PrimaryColumn } from 'typeorm';

export { InjectRepository, TypeOrmModule } from '@nestjs/typeorm';
export { EntityManager, Repository } from 'typeorm';

@Entity()
export class Item {
  @PrimaryColumn('integer') id!: number;
  @Column('integer') stock!: number;
}

@Entity()
export class User {
  @PrimaryColumn('integer') id!: number;
  @Column('integer') failures!: number;
}

@Entity()
export class Backorder {
  @PrimaryColumn('integer') itemId!: number;
}

@Entity()
export class AuditEntry {
  @PrimaryColumn('integer') itemId!: number;
}

@Entity()
export class Delivery {
  @PrimaryColumn('text') messageId!: string;
}

/** An imitation of a password check. */
export const verifyPassword = (_user: User, password: string): Promise<boolean> =>
  Promise.resolve(password === 'right');

/** A stub of the page's service. */
export class ShopService {
  sell(_id: number): Promise<void> {
    return Promise.resolve();
  }
}
