import { Controller, Param, Post } from '@nestjs/common';
import { SeatsService } from './seats.service.js';

@Controller('seats')
export class SeatsController {
  constructor(private readonly seats: SeatsService) {}

  @Post(':seat')
  book(@Param('seat') seat: string): Promise<string> {
    return this.seats.book(seat);
  }
}
