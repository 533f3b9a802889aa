namespace PresenceTracker.Tests.Host.Api;

[Collection(SharedHostCollection.Name)]
public sealed class OpenApiTests(SharedHost host)
{
    [Fact]
    public async Task A_parameter_is_marked_as_required_exactly_if_a_request_fails_without_it()
    {
        List<string> wrong = [];
        foreach (var operation in await ApiOperation.ListAsync(host.Node))
        {
            // With an owner, the operations that need a key or an owner accept a request without either one of the two.
            string[] valid = [.. operation.Needed, .. operation.Id is "FindPresences" or "EndPresences" ? ["owner"] : (string[])[]];
            using var complete = await operation.SendAsync(host.Node, valid);
            Assert.True(complete.IsSuccessStatusCode, $"{operation.Id}: {complete.StatusCode}");

            foreach (var (name, isRequired) in operation.Parameters)
            {
                using var response = await operation.SendAsync(host.Node, valid.Except([name]));
                if (isRequired ? response.StatusCode != HttpStatusCode.BadRequest : !response.IsSuccessStatusCode)
                    wrong.Add($"{operation.Id} returns {response.StatusCode} without {name}");
            }
        }

        Assert.Empty(wrong);
    }
}
