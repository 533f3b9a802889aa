import type { RefusedError } from "../common/refused-error.js";
import type { Membership } from "./confirmed-topic.js";
import type { TopicRequest } from "./topic-request.js";

/** Merges the application's requests for one topic: to join (`isPresent`), to watch the list, and to get messages. */
export class DesiredTopic {
  // Least recently changed first.
  #requests: readonly TopicRequest[] = [];

  // Raising it ends the current presence, even if a new join follows at once.
  #generation = 0;

  get requests(): readonly TopicRequest[] {
    return this.#requests.filter(request => !request.closedBy);
  }

  get joiners(): TopicRequest[] {
    return this.requests.filter(request => request.isPresent);
  }

  get watchers(): TopicRequest[] {
    return this.requests.filter(request => !request.isPresent && request.feed);
  }

  get membership(): Membership {
    const joiners = this.joiners.reverse();
    return {
      generation: this.#generation,
      key: joiners.find(request => request.key !== undefined)?.key ?? null,
      metaJson: joiners.find(request => request.metaJson !== undefined)?.metaJson ?? "{}",
    };
  }

  isObsolete(membership: Membership | undefined): boolean {
    return (
      membership !== undefined &&
      (this.joiners.length === 0 || membership.generation !== this.#generation || !Object.is(membership.key, this.membership.key))
    );
  }

  put(request: TopicRequest): void {
    this.#requests = [...this.requests.filter(other => other !== request), request];
  }

  remove(request: TopicRequest, reason: Error): void {
    request.close(reason);
    if (request.isPresent && this.joiners.length === 0) {
      this.#generation++;
    }
  }

  /** A moderator has removed the presence, and a rejoin would undo that. */
  endByRemoval(error: RefusedError): void {
    this.#generation++;
    for (const request of this.joiners) {
      request.fail(error);
      request.observer.removed?.(error);
    }
  }
}
