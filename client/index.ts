// Everything that the package sekali-client exports: the SDK, the contract and the errors.

export * from './contract/api/cache.ts'
export * from './contract/api/cloud-event.ts'
export * from './contract/api/error-codes.ts'
export * from './contract/api/event.ts'
export * from './contract/api/headers.ts'
export * from './contract/api/limits.ts'
export * from './contract/api/locks.ts'
export { MEMBERS_MAX, type MemberChange, memberChangeSchema } from './contract/api/members.ts'
export * from './contract/api/overview.ts'
export * from './contract/api/problem.ts'
export * from './contract/api/problem-guide.ts'
export * from './contract/api/publish.ts'
export * from './contract/api/queue.ts'
export * from './contract/api/queue-states.ts'
export * from './contract/api/read.ts'
export * from './contract/api/retention.ts'
export * from './contract/api/state.ts'
export * from './contract/api/subscribe.ts'
export * from './contract/api/topic.ts'
export * from './contract/instant.ts'
export * from './errors.ts'
export type { Publisher, PublisherOptions, Refused } from './publisher.ts'
export type { EventInput, NewEvent } from './sdk/base/encode.ts'
export { eventIds } from './sdk/base/event-id.ts'
export type { FieldValue, Filters, Time } from './sdk/base/filters.ts'
export {
  OutboxError,
  type OutboxErrorCode,
  PublishError,
  type Published,
} from './sdk/base/outcome.ts'
export { PayloadError, type PayloadSchema } from './sdk/base/schema.ts'
export type {
  CacheCalls as Cache,
  Cached,
  CacheGetOptions,
  CacheOptions,
  CacheSetOptions,
} from './sdk/cache/cache.ts'
export type { CallOptions } from './sdk/call/connection.ts'
export type { Retry } from './sdk/call/tries.ts'
export type { Lock, LockOptions } from './sdk/locks/locks.ts'
export { PushError } from './sdk/push/push.ts'
export type { PushedMessage, PushOptions } from './sdk/push/push-options.ts'
export type { ConsumerGroup } from './sdk/queue/consumer-group.ts'
export type { Queue } from './sdk/queue/queue.ts'
export type {
  DiscardOptions,
  GroupInfo,
  ListOptions,
  MessageInfo,
  MessagesPage,
  RedriveOptions,
  RemoveOptions,
  ReplayOptions,
  SetUpOptions,
  SourcesOptions,
  Steered,
  WhichMessages,
} from './sdk/queue/queue-types.ts'
export type { FollowQuery } from './sdk/read/follow.ts'
export type { RetentionCalls as Retention } from './sdk/retention/retention.ts'
export type {
  ForgetPreview,
  Forgotten,
  PurgeProgress,
  RetentionRule,
  SetRulesOptions,
  StandingRule,
} from './sdk/retention/retention-types.ts'
export { GiveUp, RetryLater } from './sdk/work/failures.ts'
export { currentJob, messageOf } from './sdk/work/jobs.ts'
export { ResultError } from './sdk/work/results.ts'
export type {
  Handler,
  Job,
  JobHandler,
  KeyedHandler,
  KeyedMessage,
  Results,
  WorkOptions,
} from './sdk/work/work-options.ts'
export type { WorkerCalls as Worker } from './sdk/work/worker.ts'
export * from './sekali.ts'
export type {
  BuiltEvent,
  Topic,
  TopicEvent,
  TopicEventOptions,
  TopicPublishOptions,
  TopicWorkOptions,
} from './topic.ts'
