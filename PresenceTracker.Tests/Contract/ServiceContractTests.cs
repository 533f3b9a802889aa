using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using static PresenceTracker.Tests.Contract.PublicTypes;

namespace PresenceTracker.Tests.Contract;

/// <summary>Code generators and strict containers rely on a service's lifetime, which no signature shows.</summary>
public sealed class ServiceContractTests
{
    private static readonly string Page = Repository.Read("docs", "getting-started", "what-changes.md");

    [Fact]
    public void The_public_services_of_each_Add_method_match_the_approved_file()
    {
        var lines =
            from method in ExtensionMethods("Add")
            let generic = method.IsGenericMethod ? $"<{string.Join(", ", method.GetGenericArguments().Select(NameOf))}>" : ""
            let parameters = string.Join(", ", method.GetParameters().Select(parameter => NameOf(parameter.ParameterType)))
            from service in ServicesOf(method).DefaultIfEmpty("none")
            select $"{method.Name}{generic}({parameters}): {service}\n";

        Approved.Verify("services", string.Concat(lines.Distinct().Order(StringComparer.Ordinal)));
    }

    [Fact]
    public void The_manual_lists_exactly_the_framework_services_that_each_Add_method_changes() =>
        Assert.All(ExtensionMethods("Add"), method =>
        {
            var changed =
                from service in ChangesOf(method)
                let type = service.ServiceType
                where type.IsVisible && !IsOurs(type) && !type.GenericTypeArguments.Any(IsOurs)
                // Each of these acts on the application's requests, so it needs a row of its own.
                select type == typeof(IStartupFilter) || type == typeof(MatcherPolicy) ? ImplementationOf(service)!.Name : NameOf(type);
            var documented =
                from link in Regex.Matches(RowOf(method), @"\[([^\]]+)\]\(#")
                let section = Page.Split($"\n## {link.Groups[1]}\n")[1].Split("\n#")[0]
                from name in Regex.Matches(section, @"(?m)(?<=^\|[^|\n]*)`([\w<>]+)`")
                select name.Groups[1].Value;

            var difference = changed.ToHashSet();
            difference.SymmetricExceptWith(documented);
            Assert.True(difference.Count == 0, $"The page and the registrations differ in: {string.Join(", ", difference)}");
        });

    [Fact]
    public void The_manual_lists_each_Map_method_with_its_default_route() =>
        Assert.All(ExtensionMethods("Map"), method =>
            Assert.Contains($"`{method.GetParameters()[^1].DefaultValue as string ?? "/"}", RowOf(method), StringComparison.Ordinal)
        );

    private static IEnumerable<MethodInfo> ExtensionMethods(string prefix) =>
        All.SelectMany(type => type.GetMethods())
            .Where(method => method.Name.StartsWith(prefix, StringComparison.Ordinal) && method.IsDefined(typeof(ExtensionAttribute)));

    private static string RowOf(MethodInfo method)
    {
        var receiver = method.GetParameters()[0].ParameterType.Name switch
        {
            nameof(ISignalRServerBuilder) => "AddSignalR().",
            nameof(IServerSideBlazorBuilder) => "AddInteractiveServerComponents().",
            nameof(IHealthChecksBuilder) => "AddHealthChecks().",
            _ => "",
        };
        return Assert.Single(Regex.Matches(Page, $@"(?m)^\|[^|\n]*`{Regex.Escape(receiver + method.Name)}\(\)`.*")).Value;
    }

    // The framework's own registrations differ between runtimes.
    private static IEnumerable<string> ServicesOf(MethodInfo method) =>
        from service in ChangesOf(method)
        where service.ServiceType.IsVisible && (IsOurs(service.ServiceType) || IsOurs(ImplementationOf(service)))
        select $"{service.Lifetime} {NameOf(service.ServiceType)}";

    /// <summary>Returns the registrations that the method adds to a web application, or removes from it.</summary>
    private static HashSet<ServiceDescriptor> ChangesOf(MethodInfo method)
    {
        if (method.IsGenericMethod)
            method = method.MakeGenericMethod([.. method.GetGenericArguments().Select(TypeArgumentFor)]);
        var services = WebApplication.CreateBuilder(["--hostBuilder:reloadConfigOnChange=false"]).Services;
        var arguments = method.GetParameters().Select(parameter => ArgumentFor(parameter, services)).ToArray();
        var changes = services.ToHashSet();

        method.Invoke(null, arguments);

        changes.SymmetricExceptWith(services);
        return changes;
    }

    private static Type TypeArgumentFor(Type parameter) => parameter.GetGenericParameterConstraints().FirstOrDefault(typeof(object));

    private static Type? ImplementationOf(ServiceDescriptor service)
    {
        if (service.IsKeyedService)
            return service.KeyedImplementationType;
        if (service.ImplementationFactory?.Method is { } factory)
            return IsOurs(factory.ReturnType) ? factory.ReturnType : factory.DeclaringType;
        return service.ImplementationType ?? service.ImplementationInstance?.GetType();
    }

    private static bool IsOurs(Type? type) => type?.Assembly.FullName!.StartsWith("PresenceTracker", StringComparison.Ordinal) == true;

    private static object? ArgumentFor(ParameterInfo parameter, IServiceCollection services) =>
        parameter.ParameterType.Name switch
        {
            _ when parameter.HasDefaultValue => parameter.DefaultValue,
            nameof(IServiceCollection) => services,
            nameof(ISignalRServerBuilder) => services.AddSignalR(),
            nameof(IServerSideBlazorBuilder) => services.AddRazorComponents().AddInteractiveServerComponents(),
            nameof(IHealthChecksBuilder) => services.AddHealthChecks(),
            nameof(IConfiguration) => new ConfigurationBuilder().Build(),
            nameof(String) => "name",
            _ => EmptyDelegate(parameter.ParameterType),
        };

    private static Delegate EmptyDelegate(Type type)
    {
        var signature = type.GetMethod("Invoke")!;
        var parameters = signature.GetParameters().Select(parameter => Expression.Parameter(parameter.ParameterType));
        return Expression.Lambda(type, Expression.Default(signature.ReturnType), parameters).Compile();
    }
}
