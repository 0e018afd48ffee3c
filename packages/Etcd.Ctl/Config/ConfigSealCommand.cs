using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Configuration;
using Etcd.Server.Primitives;

namespace Etcd.Ctl.Config;

/// <summary><c>config seal NAME</c>.</summary>
internal sealed class ConfigSealCommand : ConsoleCommand
{
    // The default of --max-request-bytes. A cluster may allow more, so a larger value is not refused.
    private const int DefaultRequestBytes = 1536 * 1024;

    private readonly Flag<string> _publicKey = Flag.Text("public-key", "PEM file with the service's public RSA key");
    private readonly Flag<string> _resealWith = Flag.Text("reseal-with", "PEM file with the old private key; the input is then a sealed value");
    private readonly Flag<bool> _keepWhitespace = Flag.Switch("keep-whitespace", "seal the input exactly, including a final line end");

    public ConfigSealCommand()
        : base("seal [options] <name>", "Encrypts a value from standard input, so that only its service can read it")
    {
        Add(_publicKey, _resealWith, _keepWhitespace);
    }

    public override string Details => """
        Encrypts a value from standard input, so that only its service can read it. The command needs no cluster.
        Put the output into a settings file as the whole value of <name>, which is the setting's name within its layer.

        One final line end is removed. Seal whole connection strings: a writer could redirect a host that is stored apart.
        If the secret was ever stored in clear, change it.

          etcdctl config seal ConnectionStrings:Db --public-key orders.pem < value.txt
        """;

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments is not [string name] || !call.Has(_publicKey))
            throw Refusals.BadArguments("expected: config seal <name> --public-key <file>, with the value on standard input");
        try
        {
            var key = EtcdSealingKey.Read(call.Get(_publicKey));
            string input = Read(call.Terminal);
            string value = call.Has(_resealWith) ? EtcdSealingKey.Open(name, input, call.Get(_resealWith))
                : call.Get(_keepWhitespace) ? input
                : WithoutLineEnd(input);
            string text = key.Seal(name, value);
            call.Terminal.Output.WriteLine(text);
            call.Terminal.Output.Flush();
            if (text.Length >= DefaultRequestBytes)
            {
                call.Terminal.Error.WriteLine(
                    $"Warning: the sealed value has {text.Length} bytes. "
                        + "A cluster refuses it unless --max-request-bytes is higher; the default is 1.5 MiB.");
            }
        }
        catch (EtcdConfigurationException e)
        {
            throw new CommandFailedException(ExitCodes.Error, e.Message, e);
        }

        return Task.CompletedTask;
    }

    // cmd's echo also passes the space before a pipe.
    private static string WithoutLineEnd(string input)
    {
        string value = input is [.., '\r', '\n'] ? input[..^2] : input is [.., '\n'] ? input[..^1] : input;
        return value == value.Trim() ? value
            : throw new EtcdConfigurationException("The value starts or ends with whitespace. Remove it, or pass --keep-whitespace.");
    }

    private static string Read(Terminal terminal)
    {
        if (terminal.IsOfProcess && !Console.IsInputRedirected)
            return Prompt.AskSecret(terminal with { Output = terminal.Error }, "Value: ");

        string? text = TextInput.Decode(terminal.Input.ReadToEnd());
        return text?.Contains('\0', StringComparison.Ordinal) == false
            ? text
            : throw new EtcdConfigurationException($"The value {TextInput.Refusal}.");
    }
}
