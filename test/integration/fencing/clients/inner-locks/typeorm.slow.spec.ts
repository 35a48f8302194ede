import * as typeorm from 'typeorm';
import { describeTypeOrm } from './describe-typeorm.js';

describeTypeOrm(() => typeorm);
