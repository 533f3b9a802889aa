// Two renders must be this far apart for a timestamp to differ.
const CLOCK_STEP_MS = 2;

/** A committed render of a component that calls `usePresence`. */
export interface Render {
  metaJson: string | undefined;

  /** In milliseconds. */
  time: number;

  /** `presence` if an event from the server may have caused the render, and `probe` if a filter asked for it. */
  cause: "application" | "presence" | "probe";
}

/**
 * Decides which renders publish their meta. A meta such as `{ at: Date.now() }` differs in every render, and publishing it causes the next
 * render. Ignoring the renders that presence events cause would end that loop, but would lose a real change that React batches with one.
 * So after such a render the filter asks for another, a probe: a real change keeps its value, and a timestamp or random number does not.
 */
export class MetaFilter {
  #publishedJson: string | undefined;
  #previous: Render | undefined;

  // The fields that changed in the previous probe.
  #unstableFields: string | undefined;

  decide(render: Render): "publish" | "probe" | "skip" {
    const previous = this.#previous;
    this.#previous = render;
    if (!previous) {
      return this.#publish(render);
    }

    if (render.metaJson === this.#publishedJson) {
      return "skip";
    }

    if (render.cause === "application") {
      return this.#publish(render);
    }

    if (render.cause === "presence" || render.time - previous.time < CLOCK_STEP_MS) {
      this.#unstableFields = undefined;
      return "probe";
    }

    const unstable = changedFields(parse(previous.metaJson), parse(render.metaJson));
    if (changedFields(parse(this.#publishedJson), parse(render.metaJson)).some(field => !unstable.includes(field))) {
      return this.#publish(render);
    }

    // A real change can be batched with a probe too, so two probes must agree.
    const isConfirmed = this.#unstableFields === unstable.join();
    this.#unstableFields = unstable.join();
    return isConfirmed ? "skip" : "probe";
  }

  #publish({ metaJson }: Render): "publish" {
    this.#publishedJson = metaJson;
    this.#unstableFields = undefined;
    return "publish";
  }
}

const parse = (json: string | undefined): unknown => (json === undefined ? undefined : JSON.parse(json));

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === "object" && value !== null;

/** The paths at which two JSON values differ. */
function changedFields(one: unknown, other: unknown, path = ""): string[] {
  if (isObject(one) && isObject(other) && Array.isArray(one) === Array.isArray(other)) {
    return Object.keys({ ...one, ...other }).flatMap(name => changedFields(one[name], other[name], `${path}/${name}`));
  }

  return one === other ? [] : [path];
}
