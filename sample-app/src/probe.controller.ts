import { Controller } from '@nestjs/common';
import { MessagePattern } from '@nestjs/microservices';
import { PROBE } from './messages.js';

@Controller()
export class ProbeController {
  /** Shows that this process runs. It touches no server, because a slow database is slow for every worker. */
  @MessagePattern(PROBE)
  answer(): 'ok' {
    return 'ok';
  }
}
