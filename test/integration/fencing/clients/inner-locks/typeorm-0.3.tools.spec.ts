import type * as TypeOrm from 'typeorm';
import { requireTool } from '../../../../support/fencing/typeorm-0.3.fixture.js';
import { describeTypeOrm } from './describe-typeorm.js';
import { describeTypeOrmReads } from './describe-typeorm-reads.js';

describeTypeOrm(() => requireTool('typeorm') as typeof TypeOrm, { hasLevelOption: false });
describeTypeOrmReads(() => requireTool('typeorm') as typeof TypeOrm);
