// src/seats.service.ts
import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';

@Injectable()
export class SeatsService {
  private readonly booked = new Set<string>();

  @Locked('seat:<seat>')
  async book(seat: string): Promise<string> {
    if (this.booked.has(seat)) return `Seat ${seat} is taken`;
    await new Promise((resolve) => setTimeout(resolve, 500)); // the payment
    this.booked.add(seat);
    return `Seat ${seat} is yours`;
  }
}
