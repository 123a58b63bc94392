// Everything that the package sekali-client exports: the SDK, the contract and the errors.

export * from './contract/cache.ts'
export * from './contract/cloud-event.ts'
export * from './contract/error-codes.ts'
export * from './contract/event.ts'
export * from './contract/headers.ts'
export * from './contract/instant.ts'
export * from './contract/limits.ts'
export * from './contract/locks.ts'
export { MEMBERS_MAX, type MemberChange, memberChangeSchema } from './contract/members.ts'
export * from './contract/overview.ts'
export * from './contract/problem.ts'
export * from './contract/problem-guide.ts'
export * from './contract/publish.ts'
export * from './contract/queue.ts'
export * from './contract/read.ts'
export * from './contract/retention.ts'
export * from './contract/state.ts'
export * from './contract/subscribe.ts'
export * from './contract/topic.ts'
export * from './errors.ts'
export type { Publisher, PublisherOptions, Refused } from './publisher.ts'
export type { NewEvent } from './sdk/base/encode.ts'
export { eventIds } from './sdk/base/event-id.ts'
export type { FieldValue, Filters, Time } from './sdk/base/filters.ts'
export {
  OutboxError,
  type OutboxErrorCode,
  PublishError,
  type Published,
} from './sdk/base/outcome.ts'
export type {
  CacheCalls as Cache,
  Cached,
  CacheGetOptions,
  CacheOptions,
  CacheSetOptions,
} from './sdk/cache/cache.ts'
export type { Retry } from './sdk/call/caller.ts'
export type { CallOptions } from './sdk/call/connection.ts'
export type { Lock, LockOptions } from './sdk/locks/locks.ts'
export { PushError } from './sdk/push/push.ts'
export type { PushedMessage, PushOptions } from './sdk/push/push-options.ts'
export type { FollowQuery } from './sdk/read/follow.ts'
export type { RetentionCalls as Retention } from './sdk/retention/retention.ts'
export type {
  Forgotten,
  RetentionRule,
  SetRulesOptions,
  StandingRule,
} from './sdk/retention/retention-types.ts'
export { ResultError } from './sdk/work/results.ts'
export type { WorkerCalls as Worker } from './sdk/work/work.ts'
export type {
  Handler,
  KeyedHandler,
  KeyedMessage,
  Results,
  WorkOptions,
} from './sdk/work/work-options.ts'
export * from './sekali.ts'
