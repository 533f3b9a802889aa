namespace PresenceTracker.Simulator.Measurements;

/// <summary>All measurements, in the order of evaluation.md.</summary>
internal static class MeasurementCatalog
{
    public static ImmutableArray<Measurement> All { get; } =
    [
        new ConvergenceMeasurement(),
        new BroadcastMeasurement(),
        new RedundancyMeasurement(),
        new EqualStatesMeasurement(),
        new MetadataMeasurement(),
        new MessageSizeMeasurement(),
        new ChangeSizeMeasurement(),
        new DetectionMeasurement(),
        new IdleMeasurement(),
        new PauseMeasurement(),
        new ClockMeasurement(),
        new BadNodeMeasurement(),
        new OverlayMeasurement(),
        new TreeMeasurement(),
        new LargeClusterMeasurement(),
        new ManyWritersMeasurement(),
        new LargeClusterRoundMeasurement(),
        new LargeClusterDeathMeasurement(),
        new LargeClusterSuspicionMeasurement(),
        new LifeguardMeasurement(),
    ];
}
