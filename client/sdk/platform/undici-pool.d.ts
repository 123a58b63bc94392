// The package undici has types for its index only. But the index takes 150 ms to load against 50 for
// this file, it sets the global dispatcher, and Bun has its own index, without dispatch().
// The path is private, so package.json names the exact version of undici.

declare module 'undici/lib/dispatcher/pool.js' {
  import { Pool } from 'undici'
  export default Pool
}
