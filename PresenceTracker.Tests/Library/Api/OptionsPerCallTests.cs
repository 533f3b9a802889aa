using System.Runtime.Loader;
using static PresenceTracker.Tests.Contract.OrdinaryTypes;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>Loads its own System.Text.Json, which shares the contracts of only 64 different options. Other tests use those up.</summary>
public sealed class OptionsPerCallTests
{
    private const string Json = """{"row":2,"column":3}""";

    private readonly AssemblyLoadContext _context = new(nameof(OptionsPerCallTests));

    [Fact]
    public void Options_that_are_created_for_each_call_allocate_about_as_much_as_in_the_serializer()
    {
        var serializer = Load(typeof(JsonSerializer));
        var options = serializer.Assembly.GetType(typeof(JsonSerializerOptions).FullName!)!;
        var deserialize = serializer.GetMethod(nameof(JsonSerializer.Deserialize), [typeof(string), typeof(Type), options])!;
        var metaType = Load(typeof(Meta));
        var meta = metaType.GetMethod(nameof(Meta.TryParse), [typeof(string), typeof(string).MakeByRefType()])!.Invoke(null, [Json, null]);
        var read = metaType.GetMethod(nameof(Meta.As))!.MakeGenericMethod(typeof(Cell));
        var isCaseInsensitive = options.GetProperty(nameof(JsonSerializerOptions.PropertyNameCaseInsensitive))!;

        var plain = BytesPerCall(() => deserialize.Invoke(null, [Json, typeof(Cell), NewOptions()]));

        Assert.InRange(BytesPerCall(() => read.Invoke(meta, [NewOptions()])), 0, 2 * plain);

        object NewOptions()
        {
            var created = Activator.CreateInstance(options)!;
            isCaseInsensitive.SetValue(created, true);
            return created;
        }
    }

    // The minimum leaves out the calls that fill a cache.
    private static long BytesPerCall(Func<object?> read) =>
        Enumerable
            .Range(0, 50)
            .Min(_ =>
            {
                var before = GC.GetAllocatedBytesForCurrentThread();
                Assert.True(read() is Cell(2, 3));
                return GC.GetAllocatedBytesForCurrentThread() - before;
            });

    private Type Load(Type type) => _context.LoadFromAssemblyPath(type.Assembly.Location).GetType(type.FullName!)!;
}
