/** Every open tab joins this topic, so friends see its status whichever channel it shows. */
export const TEAM_TOPIC = "team";

/** A private topic that notifies a user's tabs when their settings change. */
export const topicOfUser = (userId: string): string => `user:${userId}`;

export const messagesPathOf = (channel: string): string => `channels/${channel}/messages`;

export const STATUS_LABELS = {
  online: "Online",
  away: "Away",
  doNotDisturb: "Do not disturb",
  invisible: "Invisible",
  offline: "Offline",
} as const;

export type Status = keyof typeof STATUS_LABELS;
export type ChosenStatus = "online" | "doNotDisturb" | "invisible";
export type Relation = "friend" | "blocked";

export interface Person {
  id: string;
  name: string;
}

export interface Channel {
  name: string;
  description: string;
  topic: string;
}

/** A message that the server has not confirmed. */
export interface PendingMessage {
  /** A random ID, which every retry repeats. */
  clientId: string;
  channel: string;
  text: string;
}

export interface Message {
  id: number;
  clientId: string;
  authorId: string;
  authorName: string;
  text: string;
  sentAt: number;
}

export interface Profile {
  user: Person & { status: ChosenStatus };
  contacts: (Person & { relation: Relation })[];
  channels: Channel[];
  idleSeconds: number;
}

/** What other users see of one tab. The server sets `name` and `simulated`. */
export interface MemberMeta {
  name: string;
  idle: boolean;
  doNotDisturb: boolean;
  simulated: boolean;
}

/** Combines the metas of a user's tabs into one status. */
export function statusOf(metas: readonly MemberMeta[] = []): Status {
  if (metas.length === 0) return "offline";
  if (metas.some(meta => meta.doNotDisturb)) return "doNotDisturb";
  return metas.every(meta => meta.idle) ? "away" : "online";
}
