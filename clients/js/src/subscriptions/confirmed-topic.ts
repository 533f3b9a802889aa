import { RefusedError } from "../common/refused-error.js";
import type { Session } from "../connections/session.js";
import type { ListDownloads } from "./list-downloads.js";
import type { Feed } from "./topic-request.js";

export interface Membership {
  /** Distinguishes a join from the one before the last leave. */
  generation: number;
  key: string | null;
  metaJson: string;
}

/** What the server sends about a topic's users: their `list`, or `none` after a join with `TrackPresence`. */
export type ServerFeed = Feed | "none";

/**
 * What the server has confirmed for one topic on one connection: a feed (undefined until a join or watch), a presence (`membership`) and a
 * message listener. Each method calls the SignalR hub, and records the effect on success. The hub's methods couple the feed and presence:
 * `Watch` selects the list and ends the presence. `Join` adds the presence, and selects the list.
 * `TrackPresence` adds or keeps the presence, and selects "none".
 */
export class ConfirmedTopic {
  feed: ServerFeed | undefined;
  membership: Membership | undefined;
  isListening = false; // Whether the server also sends the topic's messages.

  /** False once the hub has turned out not to offer `TrackPresence`. */
  canTrack = true;

  /** The server may have dropped some of this state, so the caller must leave the topic and set everything up again. */
  isUncertain = false;

  /** Set by the caller when the server rejects an update that it had already acknowledged. Its meta may differ from `membership`. */
  isMetaUncertain = false;
  readonly #name: string;
  readonly #lists: ListDownloads;

  constructor(name: string, lists: ListDownloads) {
    this.#name = name;
    this.#lists = lists;
  }

  /** Lists this client in the topic, and returns the ref (version id) of its presence. */
  async join(session: Session, membership: Membership, feed: ServerFeed): Promise<string> {
    const enter = () => this.#enter(session, membership, "list");
    return feed === "none" ? this.#track(session, membership, enter) : enter();
  }

  /** Changes what the server sends. A member stays listed. */
  async setFeed(session: Session, feed: ServerFeed): Promise<void> {
    if (feed === "list") {
      await (this.membership ? this.#enter(session, this.membership, feed) : this.watch(session));
    } else if (this.membership) {
      await this.#track(session, this.membership, async () => {});
    }
  }

  async update(session: Session, metaJson: string): Promise<string> {
    // Cleared first, because the next rejection can arrive together with the reply.
    const wasUncertain = this.isMetaUncertain;
    this.isMetaUncertain = false;
    try {
      const ref = await session.invoke<string>("Update", this.#name, JSON.parse(metaJson));
      this.membership &&= { ...this.membership, metaJson };
      return ref;
    } catch (error) {
      this.isMetaUncertain ||= wasUncertain;
      throw error;
    }
  }

  async watch(session: Session): Promise<void> {
    await this.#select(session, "list", "Watch");
    this.feed = "list";
    this.membership = undefined;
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
      RefusedError.rethrowUnless(error, ({ code }) => code === "NotJoined");

      // The server had already ended the subscription, with or without its messages.
      this.isUncertain = true;
    }

    this.feed = this.membership = undefined;
  }

  /** Calls a hub method that selects the feed. */
  #select<T>(session: Session, feed: ServerFeed, method: string, ...args: unknown[]): Promise<T> {
    const call = () => session.invoke<T>(method, this.#name, ...args);
    return feed === "list" ? this.#lists.request(this.#name, session, call) : call();
  }

  async #enter(session: Session, membership: Membership, feed: ServerFeed): Promise<string> {
    const method = feed === "none" ? "TrackPresence" : "Join";
    const ref = await this.#select<string>(session, feed, method, membership.key, JSON.parse(membership.metaJson));
    session.onJoined();
    this.feed = feed;
    this.membership = membership;
    return ref;
  }

  /** @param fallback Runs if the hub does not offer `TrackPresence`. If it fails too, the request itself was invalid. */
  async #track<T>(session: Session, membership: Membership, fallback: () => Promise<T>): Promise<string | T> {
    try {
      return await this.#enter(session, membership, "none");
    } catch (error) {
      RefusedError.rethrowUnless(error, ({ code }) => code === "InvalidRequest");
    }

    const result = await fallback();
    this.canTrack = false;
    return result;
  }
}
