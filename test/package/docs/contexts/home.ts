import { Column, Entity, PrimaryColumn } from 'typeorm';

export { InjectRepository, TypeOrmModule } from '@nestjs/typeorm';
export { Repository } from 'typeorm';
export { SnippetBase } from './any.js';

export const id = 7;
export const shipOrder = (_id: number): Promise<void> => Promise.resolve();

@Entity()
export class Item {
  @PrimaryColumn('integer') id!: number;
  @Column('integer') stock!: number;
}
