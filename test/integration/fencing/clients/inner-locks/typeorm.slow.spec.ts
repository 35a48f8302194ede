import * as typeorm from 'typeorm';
import { describeTypeOrm } from './describe-typeorm.js';
import { describeTypeOrmReads } from './describe-typeorm-reads.js';

describeTypeOrm(() => typeorm);
describeTypeOrmReads(() => typeorm);
