namespace Etcd.CommandLine.Completion;

/// <summary>
/// The shell completion scripts. Like cobra's, they call <c>PROGRAM __complete WORDS</c>. The output has one completion per line,
/// followed by a tab and a description, and a last line that starts with a colon.
/// </summary>
internal static class ShellScripts
{
    private const string Bash = """
        # Completes the commands and flags of PROGRAM in bash.
        _PROGRAM() {
            local line=${COMP_LINE:0:COMP_POINT} words proposal
            read -ra words <<< "$line"
            [[ $line == *[[:space:]] ]] && words+=('')
            COMPREPLY=()
            while IFS= read -r proposal; do
                [[ $proposal == :* ]] || COMPREPLY+=("${proposal%%$'\t'*}")
            done < <("${words[0]}" __complete "${words[@]:1}" 2> /dev/null)
        }
        complete -o default -F _PROGRAM PROGRAM

        """;

    private const string Zsh = """
        #compdef PROGRAM
        # Completes the commands and flags of PROGRAM in zsh.
        _PROGRAM() {
            local proposal
            local -a proposals
            while IFS= read -r proposal; do
                [[ $proposal == :* ]] || proposals+=("${${proposal%%$'\t'*}//:/\\:}:${proposal#*$'\t'}")
            done < <("${words[1]}" __complete "${(@)words[2,CURRENT]}" 2> /dev/null)
            compset -P '*='
            if (( ${#proposals} )); then
                _describe PROGRAM proposals
            else
                _files
            fi
        }
        if [[ $funcstack[1] == _PROGRAM ]]; then
            _PROGRAM "$@"
        else
            compdef _PROGRAM PROGRAM
        fi

        """;

    private const string Fish = """
        # Completes the commands and flags of PROGRAM in fish.
        function __PROGRAM_complete
            set -l words (commandline -opc)
            set -l current (commandline -ct)
            set -l flag (string match -r -- '^--[^=]+=' $current)
            for proposal in ($words[1] __complete $words[2..-1] "$current" 2> /dev/null)
                string match -q ':*' -- $proposal; or echo -- "$flag$proposal"
            end
        end
        complete -c PROGRAM -a '(__PROGRAM_complete)'

        """;

    // Windows PowerShell drops empty arguments, so a space stands for an empty word.
    private const string PowerShell = """
        # Completes the commands and flags of PROGRAM in PowerShell.
        Register-ArgumentCompleter -Native -CommandName PROGRAM -ScriptBlock {
            param($wordToComplete, $commandAst, $cursorPosition)
            $words = @($commandAst.CommandElements | Select-Object -Skip 1 | Where-Object { $_.Extent.StartOffset -lt $cursorPosition } | ForEach-Object { "$_" })
            if (-not $wordToComplete) { $words += ' ' }
            $flag = if ($wordToComplete -match '^--[^=]+=') { $Matches[0] } else { '' }
            & PROGRAM __complete @words 2> $null | Where-Object { $_ -notlike ':*' } | ForEach-Object {
                $name, $description = $_ -split "`t", 2
                if (-not $description) { $description = $name }
                [System.Management.Automation.CompletionResult]::new("$flag$name", $name, 'ParameterValue', $description)
            }
        }

        """;

    public static IReadOnlyList<string> Shells { get; } = ["bash", "zsh", "fish", "powershell"];

    /// <summary>The script for a shell; null if there is none.</summary>
    public static string? Of(string shell, string program) => shell switch
    {
        "bash" => Bash,
        "zsh" => Zsh,
        "fish" => Fish,
        "powershell" => PowerShell,
        _ => null,
    } is { } script ? script.ReplaceLineEndings("\n").Replace("PROGRAM", program, StringComparison.Ordinal) : null;
}
