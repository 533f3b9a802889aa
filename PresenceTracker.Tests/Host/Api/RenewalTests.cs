namespace PresenceTracker.Tests.Host.Api;

/// <summary>The renewal of a lease changes only what it names.</summary>
[Collection(SharedHostCollection.Name)]
public sealed class RenewalTests(SharedHost host)
{
    private const string Phone = """{"device":"phone"}""";

    private readonly HostNode _node = host.Node;
    private readonly string _topic = host.NewTopic();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_hidden_lease_stays_hidden_until_a_renewal_shows_it(bool isBulk)
    {
        await RenewAsync(isBulk, Phone, "&invisible=true");

        await RenewAsync(isBulk, "{}");
        Assert.Empty(_node.Tracker.List(_topic));
        Assert.Equal("{}", $"{Assert.Single(_node.Tracker.ListInvisible(_topic)).Meta}");

        await RenewAsync(isBulk, Phone, "&invisible=false");
        Assert.Equal(["ann"], _node.Tracker.List(_topic).Keys);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_renewal_without_a_meta_keeps_the_meta(bool isBulk)
    {
        await RenewAsync(isBulk, Phone);

        await RenewAsync(isBulk, meta: null);
        Assert.Equal(Phone, $"{Assert.Single(_node.Tracker.List(_topic)).Meta}");

        await RenewAsync(isBulk, meta: null, "&invisible=true");
        Assert.Equal(Phone, $"{Assert.Single(_node.Tracker.ListInvisible(_topic)).Meta}");
    }

    private async Task RenewAsync(bool isBulk, string? meta, string query = "")
    {
        var item = $$"""{"topic":"{{_topic}}","key":"ann"{{(meta is null ? "" : $",\"meta\":{meta}")}}}""";
        using var response = isBulk
            ? await _node.Http.PostAsync($"/api/presences?lease=1h{query}", new StringContent(item))
            : await _node.Http.PutAsync(HostNode.PathOf(_topic, "ann", $"?lease=1h{query}"), new StringContent(meta ?? ""));
        response.EnsureSuccessStatusCode();
    }
}
