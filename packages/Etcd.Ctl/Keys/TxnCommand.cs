using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Keys;

/// <summary><c>txn</c>: reads conditions and requests from stdin, and runs them as one transaction.</summary>
internal sealed class TxnCommand : ClientCommand
{
    private readonly Flag<bool> _interactive = Flag.Switch("interactive", "prompt for each part of the transaction", 'i');

    public TxnCommand()
        : base("txn [options]", "Runs a conditional transaction", CommandGroups.Keys)
    {
        Add(_interactive);
    }

    public override string Details => """
        Reads a transaction from stdin and runs it atomically. It has three parts, each ending with an empty line:

        1) conditions, such as value("key") = "text". Also: version, create, mod (numbers) and lease (an ID), compared with =, !=, < or >
        2) requests (get, put, del) to run if all conditions hold
        3) requests to run otherwise

        For example:

          mod("key1") > "0"

          put key1 "already exists"

          put key1 "is new"
          put key2 "and so is this"

        """;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(0, "txn command does not accept argument");
        await using var server = ServerConnection.Open(call);
        var request = new TxnRequest();
        Ask(call, "compares:");
        foreach (string line in ReadPart(call.Terminal))
            request.Compare.Add(Comparison.Parse(line));

        Ask(call, "success requests (get, put, del):");
        foreach (string line in ReadPart(call.Terminal))
            request.Success.Add(await ReadRequestAsync(line, call.Terminal, cancellation));

        Ask(call, "failure requests (get, put, del):");
        foreach (string line in ReadPart(call.Terminal))
            request.Failure.Add(await ReadRequestAsync(line, call.Terminal, cancellation));

        server.Print(TxnOutput.Answer(await server.Keys.TxnAsync(request, cancellationToken: cancellation), server.Style));
    }

    private void Ask(Invocation call, string question)
    {
        if (!call.Get(_interactive))
            return;

        call.Terminal.Output.WriteLine(question);
        call.Terminal.Output.Flush();
    }

    // Lines are read lazily, so that a mistake is reported immediately.
    private static IEnumerable<string> ReadPart(Terminal terminal)
    {
        while (true)
        {
            string line = terminal.Input.ReadLine() ?? throw new CommandFailedException(ExitCodes.InvalidInput, "EOF");
            line = line.Trim();
            if (line.Length == 0)
                yield break;

            yield return line;
        }
    }

    private static async Task<RequestOp> ReadRequestAsync(string line, Terminal terminal, CancellationToken cancellation)
    {
        string[] words = WordSplitter.Split(line);
        if (words.Length < 2)
            throw new CommandFailedException(ExitCodes.InvalidInput, $"invalid txn compare request: {line}");

        // A value that is missing must not be taken from the lines that follow.
        Terminal withoutInput = terminal with { Input = new StandardInput(Stream.Null) };
        string[] arguments = [.. words.Skip(1)];
        try
        {
            switch (words[0])
            {
                case "get":
                    var get = new GetCommand();
                    return new RequestOp { RequestRange = get.RequestOf(get.Read(arguments, withoutInput)) };
                case "put":
                    var put = new PutCommand();
                    return new RequestOp { RequestPut = put.RequestOf(put.Read(arguments, withoutInput)) };
                case "del":
                    var del = new DelCommand();
                    return new RequestOp { RequestDeleteRange = await del.RequestOfAsync(del.Read(arguments, withoutInput), cancellation) };
                default:
                    throw new UsageException($"unknown command {GoText.Quote(words[0])}");
            }
        }
        catch (UsageException e)
        {
            throw new CommandFailedException(ExitCodes.InvalidInput, $"invalid txn request: {line} ({e.Message})", e);
        }
    }
}
