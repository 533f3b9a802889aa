import { RefusedError } from "./refused-error.js";
import type { Session } from "./session.js";
import type { Feed } from "./topic-request.js";

/** This client's presence in a topic. */
export interface Membership {
  /** Distinguishes a join from the one before the last leave. */
  generation: number;
  key: string | null;
  metaJson: string;
}

/** What the server has for a topic on one connection. Each method calls the hub, and records the effect if the call succeeds. */
export class ConfirmedTopic {
  feed: Feed | undefined;
  membership: Membership | undefined;
  isListening = false;

  /** The server may have less than this, so everything must be removed and added again. */
  isUncertain = false;
  readonly #name: string;

  constructor(name: string) {
    this.#name = name;
  }

  /** Returns the ref of the presence. */
  async join(session: Session, membership: Membership, feed: Feed): Promise<string> {
    // A join keeps the feed that the connection has, and otherwise starts the list.
    if (feed !== (this.feed ?? "list")) {
      await this.watch(session, feed);
    }

    const ref = await session.invoke<string>("Join", this.#name, membership.key, JSON.parse(membership.metaJson));
    this.feed = feed;
    this.membership = membership;
    return ref;
  }

  /** Returns the ref of the presence. */
  async update(session: Session, metaJson: string): Promise<string> {
    const ref = await session.invoke<string>("Update", this.#name, JSON.parse(metaJson));
    this.membership &&= { ...this.membership, metaJson };
    return ref;
  }

  /** Watching the list ends the connection's presence. Watching the count keeps it. */
  async watch(session: Session, feed: Feed): Promise<void> {
    await session.invoke(feed === "list" ? "Watch" : "WatchCount", this.#name);
    this.feed = feed;
    this.membership = feed === "list" ? undefined : this.membership;
  }

  async setListening(session: Session, isListening: boolean): Promise<void> {
    await session.invoke(isListening ? "ListenToTopic" : "UnlistenToTopic", this.#name);
    this.isListening = isListening;
  }

  async leave(session: Session): Promise<void> {
    try {
      await session.invoke("Leave", this.#name);
      this.isListening = false;
    } catch (error) {
      if (!(error instanceof RefusedError && error.code === "NotJoined")) {
        throw error;
      }

      // The server had already ended the subscription, with or without its messages.
      this.isUncertain = true;
    }

    this.feed = this.membership = undefined;
  }
}
