import { Module } from '@nestjs/common';
import { LockModule } from 'nestjs-locked';
import { SeatsController } from './seats.controller.js';
import { SeatsService } from './seats.service.js';

@Module({
  imports: [LockModule.forRoot({ backend: 'sqlite:./locks.db' })],
  controllers: [SeatsController],
  providers: [SeatsService],
})
export class SeatsModule {}
