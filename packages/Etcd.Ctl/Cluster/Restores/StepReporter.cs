using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;

namespace Etcd.Ctl.Cluster.Restores;

/// <summary>Prints each step as soon as it is done: on stdout, or on stderr if stdout carries machine-readable output.</summary>
internal sealed class StepReporter(Invocation call, bool isForPeople)
{
    private readonly ByteOutput _output = isForPeople ? call.Terminal.Output : call.Terminal.Error;

    /// <summary>Writes a line.</summary>
    public void Report(string step)
    {
        _output.WriteLine(step);
        _output.Flush();
    }
}
