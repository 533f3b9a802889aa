using PresenceTracker.Protocol.Reporting;

namespace PresenceTracker.Tests.Protocol.Reporting;

/// <summary>The JSON of a reporter's status, which nodes of the previous release read and write during a rolling upgrade.</summary>
public sealed class ReporterStatusTests
{
    private const string New = """{"startedAt":"1970-01-01T00:00:01+00:00","clock":"1970-01-01T00:00:02.5+00:00","round":0,"view":0}""";

    [Fact]
    public void Status_of_a_new_reporter_has_only_the_required_fields() =>
        AssertFormat(
            New,
            new ReporterStatus
            {
                StartedAt = 1_000,
                Clock = 2_500,
                IsNew = true,
            }
        );

    [Fact]
    public void Status_with_every_field_keeps_its_format() =>
        AssertFormat(
            """
            {"behindSeconds":16,"startedAt":"1970-01-01T00:00:01+00:00","resetBefore":"1970-01-01T00:00:02+00:00","repairing":true,
            "coalescing":true,"stopping":true,"unstable":"","clock":"1970-01-01T00:00:03+00:00","round":7,"view":18446744073709551615}
            """.ReplaceLineEndings(""),
            new ReporterStatus
            {
                StartedAt = 1_000,
                Clock = 3_000,
                Round = 7,
                View = ulong.MaxValue,
                BehindSeconds = 16,
                ResetPendingSince = 2_000,
                IsRepairing = true,
                IsCoalescing = true,
                IsStopping = true,
                Unstable = "",
            }
        );

    [Theory]
    [InlineData("startedAt")]
    [InlineData("clock")]
    [InlineData("round")]
    [InlineData("view")]
    public void Meta_without_a_required_field_is_not_a_status(string field) =>
        Assert.Null(ReporterStatus.Read(Metas.Parse(New.Replace(field, "other", StringComparison.Ordinal))));

    private static void AssertFormat(string json, ReporterStatus status)
    {
        Assert.Equal(status, ReporterStatus.Read(Metas.Parse(json)));
        Assert.Equal(json, $"{status.ToMeta()}");
    }
}
