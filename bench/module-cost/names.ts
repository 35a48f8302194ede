export const WITHOUT_MODULE = 'NestJS alone';

export const COST_METRICS = { cpu: 'CPU µs/request', importTime: 'import ms', modules: 'modules' };
