// Everything that the package sekali-client exports: the client, its errors, and the types that its
// calls take or return.

export type { ErrorCode } from './contract/api/error-codes.ts'
export type { Event, StoredEvent } from './contract/api/event.ts'
export type { LockMode } from './contract/api/locks.ts'
export type { Message, Rate, WorkOrder } from './contract/api/queue.ts'
export type { MessageState, ReasonsAnswer, SourcesAnswer } from './contract/api/queue-states.ts'
export type { Consistency, EventsPage, Order, Sort } from './contract/api/read.ts'
export type { ChangeRuleRequest, ForgetRequest, ShownRule } from './contract/api/retention.ts'
export type { Cluster, Member, Role, Stats } from './contract/api/state.ts'
export { type ErrorFacts, SekaliError } from './errors.ts'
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
export type {
  CountedGroup,
  CountQuery,
  EventCounts,
  EventsQuery,
  FieldCounts,
  FieldsQuery,
  FollowedEvent,
  GroupCounts,
  HistogramQuery,
  PublishOptions,
  ReadOptions,
  SeenId,
  SekaliOptions,
  TopicSummary,
} from './sdk/client-options.ts'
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
export type { RecurOptions, Recurring } from './sdk/recurring/recurring.ts'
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
  Job,
  JobHandler,
  WorkOptions,
} from './sdk/work/work-options.ts'
export type { WorkerCalls as Worker } from './sdk/work/worker.ts'
export { Sekali } from './sekali.ts'
export type {
  BuiltEvent,
  Topic,
  TopicEvent,
  TopicEventOptions,
  TopicPublishOptions,
  TopicWorkOptions,
} from './topic.ts'
