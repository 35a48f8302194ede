import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { getConnectionToken, InjectModel, MongooseModule, Prop, Schema, SchemaFactory } from '@nestjs/mongoose';
import type { Connection, Model } from 'mongoose';
import { currentLease, Locked, LockModule } from 'nestjs-locked';
import { fencedUpdate, mongodb } from 'nestjs-locked/mongodb';

const [url = '', source] = process.argv.slice(2);

@Schema()
class Stock {
  @Prop() sku!: string;
  @Prop() remaining!: number;
  @Prop() fence?: number;
}

@Injectable()
class StockService {
  constructor(@InjectModel(Stock.name) readonly stock: Model<Stock>) {}

  @Locked('sku:<sku>')
  async sell(sku: string): Promise<boolean> {
    const { remaining } = await this.stock.findOne({ sku }).orFail();
    if (remaining === 0) return false;
    await fencedUpdate(this.stock, currentLease(), { sku }, { remaining: remaining - 1 });
    return true;
  }
}

@Module({
  imports: [
    MongooseModule.forRoot(url),
    MongooseModule.forFeature([{ name: Stock.name, schema: SchemaFactory.createForClass(Stock) }]),
    LockModule.forRootAsync({
      inject: [getConnectionToken()],
      useFactory: (connection: Connection) => ({ backend: source === 'url' ? url : mongodb({ connection }) }),
    }),
  ],
  providers: [StockService],
})
class AppModule {}

const app = await NestFactory.createApplicationContext(AppModule, { logger: ['warn', 'error'] });
const service = app.get(StockService);
await service.stock.updateOne({ sku: 'lamp' }, { remaining: 3 }, { upsert: true });
const sales = await Promise.all(Array.from({ length: 10 }, () => service.sell('lamp')));
console.log(`sold ${String(sales.filter(Boolean).length)}`);
await app.close();
