using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;

namespace Etcd.CommandLine.Tests;

/// <summary>A program with a command of each kind, which shows what it was given.</summary>
internal sealed class SampleProgram : ProgramCommand
{
    private readonly Flag<TimeSpan> _timeout = Flag.Duration("timeout", "how long it may take", TimeSpan.FromSeconds(5));
    private readonly Flag<IReadOnlyList<string>> _places = Flag.Texts("places", "where to look", "here");

    public SampleProgram()
        : base("sample", "A program for tests")
    {
        VariablePrefix = "SAMPLE";
        OtherVariables = ["SAMPLE_API"];
        Add(_timeout);
        Add(_places);
        Add(new ShowCommand(this));
        Add(new ParentCommand("family <subcommand>", "Has commands below it", null, new ChildCommand("first"), new ChildCommand("second")));
    }

    private sealed class ShowCommand : ConsoleCommand
    {
        private readonly SampleProgram _program;
        private readonly Flag<bool> _all = Flag.Switch("all", "show everything", 'a');
        private readonly Flag<long> _limit = Flag.Number("limit", "the most to show");
        private readonly Flag<string> _write = Flag.Text("write", "the format", "simple", 'w', "simple", "json");

        public ShowCommand(SampleProgram program)
            : base("show [options] <what>", "Shows what it was given")
        {
            _program = program;
            Add(_all);
            Add(_limit);
            Add(_write);
        }

        public override bool ReadsVariables => true;

        public override Task RunAsync(Invocation call, CancellationToken cancellation)
        {
            call.Terminal.Output.WriteLine(string.Join(' ',
                $"all={GoText.Bool(call.Get(_all))}",
                $"limit={call.Get(_limit)}",
                $"write={call.Get(_write)}",
                $"timeout={GoText.Duration(call.Get(_program._timeout))}",
                $"places={string.Join('|', call.Get(_program._places))}",
                $"arguments={string.Join('|', call.Arguments)}",
                $"before={call.ArgumentsBeforeSeparator}"));
            return Task.CompletedTask;
        }
    }

    private sealed class ChildCommand(string name) : ConsoleCommand(name, $"Is the {name}")
    {
        public override Task RunAsync(Invocation call, CancellationToken cancellation)
        {
            call.Terminal.Output.WriteLine($"{Name} {string.Join('|', call.Arguments)}");
            return Task.CompletedTask;
        }
    }
}
