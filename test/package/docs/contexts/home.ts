export { InjectRepository } from '@nestjs/typeorm';
export { typeorm } from 'nestjs-locked/typeorm';
export { DataSource, Repository } from 'typeorm';
export { Item } from './readme.js';
