import type * as TypeOrm from 'typeorm';
import { requireTool } from '../../../../support/fencing/typeorm-0.3.fixture.js';
import { describeTypeOrm } from './describe-typeorm.js';

describeTypeOrm(() => requireTool('typeorm') as typeof TypeOrm, { hasLevelOption: false });
