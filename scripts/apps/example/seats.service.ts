import { appendFile, readFile } from 'node:fs/promises';
import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-locked';

@Injectable()
export class SeatsService {
  @Locked('seat:<seat>')
  async book(seat: string): Promise<string> {
    await appendFile('bookings.txt', ''); // creates a missing file
    const booked = await readFile('bookings.txt', 'utf8');
    if (booked.split('\n').includes(seat)) return `Seat ${seat} is taken`;
    await new Promise((resolve) => setTimeout(resolve, 500)); // the payment
    await appendFile('bookings.txt', `${seat}\n`);
    return `Seat ${seat} is yours`;
  }
}
