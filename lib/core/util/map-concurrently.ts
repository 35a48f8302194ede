/** Maps the items with at most `concurrency` calls in flight. After a call fails, no further call starts. */
export async function mapConcurrently<Item, Result>(
  items: readonly Item[],
  concurrency: number,
  map: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  const remaining = items.entries();
  let hasFailed = false;
  const work = async (): Promise<void> => {
    try {
      for (const [index, item] of remaining) {
        if (hasFailed) return;
        results[index] = await map(item);
      }
    } catch (error) {
      hasFailed = true;
      throw error;
    }
  };

  await Promise.all(Array.from({ length: concurrency }, work));
  return results;
}
