// Merges several streams into one. Each of them is asked for its next item only after the last one was
// taken, so a slow reader slows all of them down.

/** `mayTake`: false leaves the item of this stream waiting, until one of another stream was taken. */
export async function* merged<Item>(
  streams: readonly AsyncIterator<Item, void>[],
  mayTake: (place: number) => boolean = () => true,
): AsyncGenerator<readonly [place: number, item: Item], void, undefined> {
  const arrived: (readonly [place: number, result: IteratorResult<Item, void>])[] = []
  let failure: { readonly error: unknown } | null = null
  let wake = (): void => {}
  const ask = (place: number): void => {
    streams[place]!.next().then(
      (result) => {
        arrived.push([place, result])
        wake()
      },
      (error) => {
        failure ??= { error }
        wake()
      },
    )
  }
  for (const place of streams.keys()) ask(place)
  let open = streams.length
  while (open > 0) {
    const at = arrived.findIndex(([place, { done }]) => done || mayTake(place))
    const [next] = at === -1 ? [] : arrived.splice(at, 1)
    if (next === undefined) {
      if (failure !== null) throw (failure as { readonly error: unknown }).error
      await new Promise<void>((resolve) => {
        wake = resolve
      })
      continue
    }
    const [place, { done, value }] = next
    if (done) open -= 1
    else {
      yield [place, value as Item]
      ask(place)
    }
  }
}
