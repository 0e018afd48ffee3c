using AppHost.Terminal;
using Aspire.Hosting.Testing;

namespace Etcd.AppHost.Tests.AppHost;

internal static class TestingBuilderExtensions
{
    /// <summary>Keeps an AppHost that runs inside the test process from reading standard input, which belongs to xUnit's runner.</summary>
    public static IDistributedApplicationTestingBuilder WithoutConsoleCommands(this IDistributedApplicationTestingBuilder builder)
    {
        builder.Services.Remove(builder.Services.Single(static service => service.ImplementationType == typeof(ConsoleCommandReader)));
        return builder;
    }
}
