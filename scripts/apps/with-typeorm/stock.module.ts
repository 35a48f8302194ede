import { Controller, Injectable, Module, Post } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import libsql from 'libsql';
import { Locked } from 'nestjs-locked';
import { CreateFences1767225600001, currentTransaction } from 'nestjs-locked/typeorm';

@Injectable()
export class StockService {
  @Locked('stock', { transaction: true })
  async count(): Promise<string> {
    const rows = await currentTransaction().query<unknown[]>('SELECT * FROM nestjs_locked_fences');
    return `fences: ${rows.length}`;
  }
}

@Controller('stock')
export class StockController {
  constructor(private readonly stock: StockService) {}

  @Post('count')
  count(): Promise<string> {
    return this.stock.count();
  }
}

@Module({
  imports: [
    TypeOrmModule.forRoot({
      type: 'better-sqlite3',
      driver: libsql,
      database: 'shop.db',
      migrations: [CreateFences1767225600001],
      migrationsRun: true,
    }),
  ],
  controllers: [StockController],
  providers: [StockService],
})
export class StockModule {}
