using PresenceTracker.Tests.Timeouts;
using static PresenceTracker.Tests.Contract.OrdinaryTypes;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Runs alone, because System.Text.Json shares the contracts of only 64 different options in a process.</summary>
[Collection(VirtualNodesCollection.Name)]
public sealed class OptionsPerCallTests
{
    [Fact]
    public void Options_that_are_created_for_each_call_allocate_about_as_much_as_in_the_serializer()
    {
        var meta = Metas.From(new Cell(2, 3));
        GC.Collect();

        var plain = BytesPerCall(options => JsonSerializer.Deserialize<Cell>(meta.Utf8.Span, options));

        Assert.InRange(BytesPerCall(meta.As<Cell>), 0, 2 * plain);
    }

    // The minimum leaves out the calls that fill a cache.
    private static long BytesPerCall(Func<JsonSerializerOptions, Cell> read) =>
        Enumerable
            .Range(0, 50)
            .Min(_ =>
            {
                var before = GC.GetAllocatedBytesForCurrentThread();
                Assert.True(read(new() { PropertyNameCaseInsensitive = true }) is (2, 3));
                return GC.GetAllocatedBytesForCurrentThread() - before;
            });
}
