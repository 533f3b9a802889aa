import type { PresenceClient } from "./presence-client.js";
import { RefusedError } from "./refused-error.js";
import { SignIns } from "./sign-ins.js";

/** Who awaits the server's answer. */
export interface Waiting<T> {
  resolve(value: T): void;
  reject(error: unknown): void;
}

/** What is sent, so that it is the same after a reconnect whatever becomes of the object. */
export const copyOf = <TMeta extends object>(meta: TMeta | undefined): TMeta => JSON.parse(JSON.stringify(meta ?? {})) as TMeta;

/** One stay of this client in a topic, from `join` to `leave`, over as many connections as it takes. */
export class Membership<TMeta extends object> {
  /** Null for the id of the user. */
  readonly key: string | null;

  /** False for who only watches. */
  readonly isPresent: boolean;

  /** Whether it is told how many are there, and not who. */
  readonly countOnly: boolean;

  /** The latest that was asked for. */
  meta: TMeta;

  /** The latest that the server has taken; undefined before the first. */
  accepted: TMeta | undefined;

  readonly signIns = new SignIns();

  /** Whether the server has been told of `meta` on this connection. */
  isTold = false;

  /** Those whose answer is the next one. */
  waiting: Waiting<string>[] = [];

  /** Who is told when the server has ended it. */
  onLeft: Waiting<void> | undefined;

  constructor({ key = null, isPresent, countOnly }: { key?: string | null; isPresent: boolean; countOnly: boolean }, meta: TMeta) {
    this.key = key;
    this.isPresent = isPresent;
    this.countOnly = countOnly;
    this.meta = meta;
  }

  /** Resolves with the ref that the server gives this meta. */
  ask(meta: TMeta): Promise<string> {
    this.meta = meta;
    this.isTold = false;
    return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
  }

  /** Tells the server that it begins, with the meta that was asked for last. */
  async enter(client: PresenceClient, topic: string): Promise<string> {
    const meta = this.meta;
    if (!this.isPresent) {
      return client.invoke(this.countOnly ? "WatchCount" : "Watch", topic);
    }

    // Before the join, so that the server never sends who is there.
    if (this.countOnly) {
      await client.invoke("WatchCount", topic);
    }

    try {
      return await client.invoke("Join", topic, this.key, meta);
    } catch (error) {
      if (this.countOnly && error instanceof RefusedError) {
        await client.invoke("Leave", topic);
      }

      throw error;
    }
  }

  takeWaiting(): Waiting<string>[] {
    return this.waiting.splice(0);
  }
}
