using System.Globalization;
using System.Reflection;
using System.Xml.Linq;
using static Etcd.TestKit.GeneratedPage;

namespace Etcd.Client.Tests;

/// <summary>Goal: the reference page lists every option and connection string key. Method: it is made from the types and their XML comments.</summary>
public sealed class ReferenceTests
{
    private static readonly XDocument Comments = XDocument.Load(Path.ChangeExtension(typeof(EtcdClient).Assembly.Location, ".xml"));

    [Fact]
    public void The_options_page_is_current()
    {
        string keys = Assert.Throws<FormatException>(() => EtcdClientOptions.Parse("Unknown=1")).Message.Split("Known keys: ")[1].TrimEnd('.');
        object[] options = [new EtcdClientOptions(), new EtcdRetryOptions(), new EtcdTlsOptions(), new EtcdLocksOptions()];

        Require("client-options.md", $"""
            # Client options

            This page lists the options of the client and its locks. The guides describe those of other features:

            | Type | Guide |
            |---|---|
            | `EtcdScheduleOptions` | [Schedules](../work.md#schedules), and the [shared options](../work.md#shared-options-and-behavior) |
            | `EtcdPartitionOptions` | [Partitions](../work.md#partitions), and the [shared options](../work.md#shared-options-and-behavior) |
            | `EtcdLeaderElectionOptions` | [Leader election](../../Etcd.Client.Hosting/README.md#leader-election) |
            | `EtcdRolloutOptions` | [Rollouts](../rollouts.md#sdk) |

            ## Connection string keys

            A connection string is a list of endpoints, or pairs such as `Endpoints=http://a:2379,http://b:2379;Timeout=00:00:05`. Each key sets
            the option of the same name below. `Endpoint` and `User` are short for `Endpoints` and `Username`.

            {string.Join(", ", keys.Split(", ").Select(Code))}

            Quote a value that contains `;`. A template that cannot escape its password can use `RawPassword=<...>`.

            {string.Join("\n\n", options.Select(Section))}
            """);
    }

    private static string Section(object options) => $"## {options.GetType().Name}\n\n" + Table(
        "Option | Default | Meaning",
        from property in options.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance)
        let comment = Comments.Descendants("member").Single(member => (string?)member.Attribute("name") == $"P:{property.DeclaringType}.{property.Name}")
        select new[] { Code(property.Name), Code(DefaultOf(property.GetValue(options))), string.Concat(comment.Element("summary")!.Nodes().Select(Markdown)) });

    private static string? DefaultOf(object? value) => value switch
    {
        bool on => on ? "true" : "false",
        IFormattable plain => plain.ToString(null, CultureInfo.InvariantCulture),
        _ => value as string,
    };

    private static string Markdown(XNode node) => node is XElement element
        ? Code(element.Attribute("cref")?.Value.Split('(')[0].Split('.')[^1] ?? element.Attribute("langword")?.Value ?? element.Value)
        : Text(((XText)node).Value);
}
