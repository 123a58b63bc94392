// Keeps undici from using HTTP/2. There, all requests share one connection, and a timeout does not
// close it. If a NAT or a load balancer drops that connection, every retry fails for a minute or two.

/** An option of undici, both for a pool and for one request to an agent. */
export const HTTP_1 = { allowH2: false }

const GLOBAL_DISPATCHER = Symbol.for('undici.globalDispatcher.2')

type Dispatch = (options: object, handler: unknown) => boolean

interface Dispatcher {
  compose(interceptor: (dispatch: Dispatch) => Dispatch): unknown
}

/** The global fetch(), with the proxy and the certificates that the program has set for it. */
export function fetchOverHttp1(url: string, request: RequestInit): Promise<Response> {
  // Node.js creates its dispatcher on the first use of a class of fetch(). Other runtimes have none.
  void new Headers()
  const global = Reflect.get(globalThis, GLOBAL_DISPATCHER) as Dispatcher | undefined
  const dispatcher = global?.compose(
    (dispatch) => (options, handler) => dispatch({ ...options, ...HTTP_1 }, handler),
  )
  return fetch(url, dispatcher ? ({ ...request, dispatcher } as RequestInit) : request)
}
