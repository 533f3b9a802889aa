/** Every open tab joins this topic, so friends see its status whichever channel it shows. */
export const TEAM_TOPIC = "team";

export const STATUS_LABELS = {
  online: "Online",
  away: "Away",
  doNotDisturb: "Do not disturb",
  invisible: "Invisible",
  offline: "Offline",
} as const;

export type Status = keyof typeof STATUS_LABELS;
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

export interface Message {
  id: number;
  authorId: string;
  authorName: string;
  text: string;
  sentAt: number;
}

export interface Profile {
  user: Person & { status: "online" | "doNotDisturb" | "invisible" };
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
