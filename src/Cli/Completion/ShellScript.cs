namespace AkkaKv.Cli;

/// <summary>A shell's completion script. It passes the words before the cursor to <c>akkakv</c> and shows the results.</summary>
/// <param name="Name">The shell.</param>
/// <param name="Use">The command that loads the script, typed directly or added to the shell's startup file.</param>
/// <param name="Text">The script.</param>
internal sealed record ShellScript(string Name, string Use, string Text)
{
    // Bash splits words at "=" and ":". The script rejoins them, then strips everything up to the last separator from each candidate.
    private const string Bash =
        """
        _akkakv() {
          local IFS=$'\n' at part word= line
          local -a words=()
          for ((at = 1; at <= COMP_CWORD; at++)); do
            part=${COMP_WORDS[at]}
            if [[ $at -gt 1 && ( $part == [=:]* || $word == *[=:] ) ]]; then
              word+=$part
              words[${#words[@]}-1]=$word
            else
              word=$part
              words+=("$word")
            fi
          done
          [[ $part == [=:] ]] && part=
          COMPREPLY=()
          for line in $("$1" complete -- "${words[@]}" 2>/dev/null); do
            line=${line%%$'\t'*}
            if [[ $line == '<files>' ]]; then
              compopt -o default
              return
            fi
            [[ $line == *= ]] && compopt -o nospace
            COMPREPLY+=("${line:${#word}-${#part}}")
          done
        }
        complete -F _akkakv akkakv
        """;

    private const string Zsh =
        """
        _akkakv() {
          local line word
          local -a names shown open
          for line in "${(@f)$("${words[1]}" complete -- "${(@Q)words[2,CURRENT]}" 2>/dev/null)}"; do
            word=${line%%$'\t'*}
            case $word in
              '') ;;
              '<files>') _files; return ;;
              *=) open+=("$word") ;;
              *) names+=("$word"); shown+=("$word  ${line#*$'\t'}") ;;
            esac
          done
          compadd -l -d shown -a names
          compadd -S '' -a open
        }
        compdef _akkakv akkakv
        """;

    private const string Fish =
        """
        function __akkakv_complete
          set -l words (commandline -opc) (commandline -ct)
          set -l found ($words[1] complete -- $words[2..-1] 2>/dev/null)
          if string match -q '<files>*' -- "$found[1]"
            __fish_complete_path (commandline -ct)
          else
            printf '%s\n' $found
          end
        end
        complete -c akkakv -f -a '(__akkakv_complete)'
        """;

    private const string PowerShell =
        """
        Register-ArgumentCompleter -Native -CommandName akkakv -ScriptBlock {
          param($word, $line, $cursor)
          $words = @($line.CommandElements | Where-Object { $_.Extent.EndOffset -lt $cursor -or $_.Extent.Text -ne $word } |
              ForEach-Object { $_.Extent.Text })
          & $words[0] complete '--' @($words | Select-Object -Skip 1) "$word" 2>$null | ForEach-Object {
            $text, $description = $_ -split "`t", 2
            if ($text -ne '<files>') {
              if (-not $description) { $description = $text }
              [System.Management.Automation.CompletionResult]::new($text, $text, 'ParameterValue', $description)
            }
          }
        }
        """;

    /// <summary>The scripts for all supported shells.</summary>
    public static IReadOnlyList<ShellScript> All { get; } =
    [
        new("bash", "source <(akkakv completion bash)", Bash),
        new("zsh", "source <(akkakv completion zsh)", Zsh),
        new("fish", "akkakv completion fish | source", Fish),
        new("powershell", "akkakv completion powershell | Out-String | Invoke-Expression", PowerShell),
    ];
}
