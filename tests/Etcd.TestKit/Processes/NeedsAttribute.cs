using System.Reflection;
using Xunit.v3;

namespace Etcd.TestKit.Processes;

/// <summary>
/// Declares the external programs that a test runs, directly or through another program. The test moves to the category CI, so plain
/// <c>dotnet test</c> leaves it out, and it is skipped where one of the programs is missing.
/// </summary>
/// <param name="programs">Names on the PATH, or absolute paths. "etcd" stands for the original etcd, etcdctl and etcdutl.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method, AllowMultiple = true)]
public sealed class NeedsAttribute(params string[] programs) : BeforeAfterTestAttribute, ITraitAttribute
{
    internal const string Trait = "Needs";

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() =>
        [new("Category", "CI"), .. programs.Select(program => KeyValuePair.Create(Trait, program))];

    public override void Before(MethodInfo methodUnderTest, IXunitTest test)
    {
        foreach (string program in programs)
            ExternalPrograms.Resolve(program);
    }
}
