using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Sessions;

/// <summary>Messages of a user who appears offline to the receiver.</summary>
public sealed class HiddenSenderTests : SessionTest
{
    [Theory]
    [InlineData("typing", true, false)]
    [InlineData("typing", false, false)]
    [InlineData("typing", true, true)]
    [InlineData("typing", false, true)]
    [InlineData("presence-cursor", true, false)]
    [InlineData("presence-cursor", false, false)]
    public async Task Typing_and_cursors_are_withheld_on_every_endpoint_and_other_messages_on_request(
        string indicator,
        bool isInvisible,
        bool withholdsAll
    )
    {
        await StartAsync(options => options.WithholdHiddenMessages = withholdsAll);
        Database.Invisible = isInvisible ? ["ann"] : [];
        Database.HiddenFromBob = isInvisible ? [] : ["ann"];
        var protocols = Enum.GetValues<ClientProtocol>();
        List<FrameClient> bobs = [];
        foreach (var protocol in protocols)
            bobs.Add(await ConnectAsync(protocol, "bob", A));
        var cat = await ConnectAsync(ClientProtocol.Hub, "cat", A);
        await using var stream = await App.WatchAsync(A, $"?messages=true&access_token={TestTokens.For("bob")}");
        await stream.NextAsync();

        foreach (var protocol in protocols)
        {
            var ann = await ConnectAsync(protocol, "ann", A);
            await ann.SendAsync(A, indicator);
            await ann.SendAsync(A, "hello");
            await ann.SucceedsAsync(ann.UpdateAsync(A, new { }));
        }

        await Tracker.PublishAsync(A, indicator, 1, sender: "ann");
        await Tracker.PublishAsync(A, "last", 1);

        List<string> events = [];
        while (events.LastOrDefault()?.Contains("\"last\"", StringComparison.Ordinal) != true)
            events.Add((await stream.NextAsync())!.Value.Data);
        await Task.WhenAll(bobs.Append(cat).Select(client => client.UntilAsync("\"last\"")));
        Assert.All(bobs.Select(bob => bob.Frames).Append(events), frames =>
            Assert.Equal((0, withholdsAll ? 0 : 3), (Count(frames, indicator), Count(frames, "hello")))
        );
        Assert.Equal(isInvisible ? 0 : 4, Count(cat.Frames, indicator));

        static int Count(List<string> frames, string name) => frames.Count(frame => frame.Contains(name, StringComparison.Ordinal));
    }
}
