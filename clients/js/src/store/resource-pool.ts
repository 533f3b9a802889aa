/** Serves the requests of mounted hooks. Requests with the same id share one resource, such as a view, which stays open for them. */
export class ResourcePool<TRequest, TResource extends { close(): void }> {
  /** Oldest first. A change takes effect at the next `apply`. */
  readonly requests = new Set<TRequest>();
  readonly #idOf: (request: TRequest) => string;
  readonly #resources = new Map<string, TResource>();

  constructor(idOf: (request: TRequest) => string) {
    this.#idOf = idOf;
  }

  get(request: TRequest): TResource | undefined {
    return this.#resources.get(this.#idOf(request));
  }

  /** Opens the missing resources, updates each with its requests (oldest first), and then closes those that have none. */
  apply(open: (request: TRequest) => TResource, update: (resource: TResource, requests: TRequest[]) => void): void {
    const groups = new Map<string, TRequest[]>();
    for (const request of this.requests) {
      const id = this.#idOf(request);
      this.#resources.set(id, this.#resources.get(id) ?? open(request));
      groups.set(id, groups.get(id) ?? []).get(id)!.push(request);
    }

    groups.forEach((requests, id) => update(this.#resources.get(id)!, requests));
    this.closeAll({ except: groups });
  }

  closeAll({ except }: { except?: ReadonlyMap<string, unknown> } = {}): void {
    for (const [id, resource] of this.#resources) {
      if (!except?.has(id)) {
        this.#resources.delete(id);
        resource.close();
      }
    }
  }
}
