// Real processes and browsers have real timeouts, so each test needs the whole machine.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
