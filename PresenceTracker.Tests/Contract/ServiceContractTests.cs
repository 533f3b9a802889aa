using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using static PresenceTracker.Tests.Contract.PublicTypes;

namespace PresenceTracker.Tests.Contract;

/// <summary>Code generators and strict containers rely on a service's lifetime, which no signature shows.</summary>
public sealed class ServiceContractTests
{
    [Fact]
    public void The_public_services_of_each_Add_method_match_the_approved_file()
    {
        var lines =
            from method in All.SelectMany(type => type.GetMethods())
            where method.Name.StartsWith("Add", StringComparison.Ordinal) && method.IsDefined(typeof(ExtensionAttribute))
            let generic = method.IsGenericMethod ? $"<{method.GetGenericArguments()[0].Name}>" : ""
            let parameters = string.Join(", ", method.GetParameters().Select(parameter => NameOf(parameter.ParameterType)))
            from service in ServicesOf(method).DefaultIfEmpty("none")
            select $"{method.Name}{generic}({parameters}): {service}\n";

        Approved.Verify("services", string.Concat(lines.Distinct().Order(StringComparer.Ordinal)));
    }

    private static IEnumerable<string> ServicesOf(MethodInfo method)
    {
        if (method.IsGenericMethod)
            method = method.MakeGenericMethod(method.GetGenericArguments()[0].GetGenericParameterConstraints()[0]);
        var services = new ServiceCollection();
        var arguments = method.GetParameters().Select(parameter => ArgumentFor(parameter, services)).ToArray();
        var before = services.ToList();

        method.Invoke(null, arguments);

        // The framework's own registrations differ between runtimes.
        return from service in services.Except(before)
            let implementation = service.IsKeyedService
                ? service.KeyedImplementationType
                : service.ImplementationType
                    ?? service.ImplementationInstance?.GetType()
                    ?? service.ImplementationFactory?.Method.DeclaringType
            where service.ServiceType.IsVisible && (IsOurs(service.ServiceType) || IsOurs(implementation))
            select $"{service.Lifetime} {NameOf(service.ServiceType)}";
    }

    private static bool IsOurs(Type? type) => type?.Assembly.FullName!.StartsWith("PresenceTracker", StringComparison.Ordinal) == true;

    private static object? ArgumentFor(ParameterInfo parameter, IServiceCollection services) =>
        parameter.ParameterType.Name switch
        {
            _ when parameter.HasDefaultValue => parameter.DefaultValue,
            nameof(IServiceCollection) => services,
            nameof(ISignalRServerBuilder) => services.AddSignalR(),
            nameof(IServerSideBlazorBuilder) => services.AddServerSideBlazor(),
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
