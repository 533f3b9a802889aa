import { RefusedError } from "../common/refused-error.js";

const LOSSES_OF_FIRST_CALL_MAX = 6;

/** The client's own rejection of a list that keeps costing its connection. The network can be the cause too, so it is retried. */
export class ListTooLargeError extends RefusedError {
  readonly retryAfterMs: number;

  /** Whether a first join or watch keeps waiting for the retry. Any other rejection ends it. */
  readonly isTentative: boolean;

  constructor(topic: string, losses: number, retryAfterMs: number) {
    super(
      `The list of '${topic}' is too large for this connection, which was lost ${losses} times while loading it. ` +
        "Join without the list, and use a view such as watchPage.",
      { code: "TooLarge" },
    );
    this.retryAfterMs = retryAfterMs;
    this.isTentative = losses < LOSSES_OF_FIRST_CALL_MAX;
  }
}
