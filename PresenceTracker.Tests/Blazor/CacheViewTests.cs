using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Rendering;
using Microsoft.AspNetCore.Http.HttpResults;
using PresenceTracker.Blazor;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.Blazor;

/// <summary>What a component shows depends on the user, so Blazor's <c>CacheView</c> must not serve it to another one.</summary>
public sealed class CacheViewTests : WebServerTest
{
    private const string Topic = "staff";

    public static TheoryData<Type> Lists => [typeof(PresenceList), typeof(PresenceView), typeof(PresencePageView)];

    [Theory]
    [MemberData(nameof(Lists))]
    public async Task A_list_is_cached_only_for_each_user(Type list)
    {
        var app = DisposeAfterTest(await DefaultsApp.StartAsync(Add, Map));
        await app.Tracker.TrackAsync(Topic, "cat", Owner.Connection("cat"));
        var asStaff = $"access_token={TestTokens.For("ann", role: "staff")}";

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => app.Http.GetStringAsync($"/page?byUser=false&{asStaff}"));
        Assert.Contains("vary by User", error.Message, StringComparison.Ordinal);

        Assert.Contains("cat", await app.Http.GetStringAsync($"/page?byUser=true&{asStaff}"), StringComparison.Ordinal);
        Assert.DoesNotContain(">cat<", await app.Http.GetStringAsync("/page?byUser=true"), StringComparison.Ordinal);

        static void Add(WebApplicationBuilder builder)
        {
            TestTokens.AddTo(builder.Services.AddPresenceAuthorizer<StaffRules>());
            builder.Services.AddRazorComponents().AddInteractiveServerComponents().AddPresence();
        }

        void Map(WebApplication web) =>
            web.MapGet("/page", (bool byUser) => new RazorComponentResult<CachedPage>(new { List = list, VariesByUser = byUser }));
    }

    [Fact]
    public void Every_public_component_declares_that_it_depends_on_the_user()
    {
        var types = typeof(PresenceList).Assembly.GetExportedTypes().Concat(typeof(PresenceView).Assembly.GetExportedTypes());

        Assert.All(types.Where(type => type.IsAssignableTo(typeof(IComponent))), type =>
        {
            Assert.Equal(CacheBehavior.Throw, type.GetCustomAttribute<CacheBehaviorAttribute>()?.Behavior);
            Assert.Equal(CacheVaryBy.User, type.GetCustomAttribute<CacheConditionAttribute>()?.VaryBy);
        });
    }

    private sealed class CachedPage : ComponentBase
    {
        [Parameter]
        public Type List { get; set; } = null!;

        [Parameter]
        public bool VariesByUser { get; set; }

        protected override void BuildRenderTree(RenderTreeBuilder builder)
        {
            builder.OpenComponent<CacheView>(0);
            builder.AddComponentParameter(1, nameof(CacheView.VaryByUser), VariesByUser);
            builder.AddComponentParameter(2, nameof(CacheView.ChildContent), (RenderFragment)RenderList);
            builder.CloseComponent();
        }

        private void RenderList(RenderTreeBuilder builder)
        {
            RenderFragment<ListedPage> template = page => content => content.AddMarkupContent(0, $"<b>{page.Users.Single().Key}</b>");
            builder.OpenComponent(0, List);
            builder.AddComponentParameter(1, "Topic", Topic);
            if (List == typeof(PresencePageView))
                builder.AddComponentParameter(2, "ChildContent", template);
            builder.CloseComponent();
        }
    }

    private sealed class StaffRules : StandardPresenceAuthorizer
    {
        public override ValueTask<PresenceAccess> MayAccessTopicAsync(PresenceCaller caller, string topic, CancellationToken token) =>
            new(caller.User!.IsInRole("staff") ? PresenceAccess.Allowed : PresenceAccess.Refused("Staff only."));
    }
}
