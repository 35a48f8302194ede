import { Parent, Part, PartContext } from '../../../lib/fencing/transaction/scope/part-context.js';

it('drops an ended part for the parts that start later, and keeps the order of the others', () => {
  const context = new PartContext();
  const createPart = (method?: string): Part =>
    new Part(context, method ? new Parent() : undefined, method ? { method, leases: undefined } : undefined);
  const [outer, middle, inner] = [createPart('outer'), createPart('middle'), createPart('inner')];
  const look = () => [context.depth, context.joinedMethod?.method];

  const seen = context.enter(outer, () =>
    context.enter(middle, () =>
      context.enter(inner, () => {
        inner.end();
        return { inNewPart: context.enter(createPart(), look), inEndedPart: look() };
      }),
    ),
  );

  expect(seen).toEqual({ inNewPart: [3, 'middle'], inEndedPart: [3, 'inner'] });
});
