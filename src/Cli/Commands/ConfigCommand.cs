using System.CommandLine;
using System.Globalization;
using AkkaKv.Node;

namespace AkkaKv.Cli;

internal static class ConfigCommand
{
    /// <summary>Origins are aligned behind lines of at most this length.</summary>
    private const int WidestAligned = 60;

    public static Command Create(Terminal terminal)
    {
        var command = new Command(
            "config", "Show settings and their sources. Queries a running node, or with --config reads a file and the environment.");
        var prefix = new Argument<string>("PREFIX") { Description = "Show only settings with this prefix", DefaultValueFactory = _ => "" };
        var file = new Option<string?>("--config", "-c") { Description = "Configuration file to validate and show", HelpName = "FILE" };
        var overrides = new Option<string[]>("--set") { Description = "Override a setting; repeatable", HelpName = "KEY=VALUE" };
        var all = new Option<bool>("--all", "-a") { Description = "Include settings left at their defaults" };
        prefix.CompletionSources.AddSettings();
        overrides.CompletionSources.AddSettings("=");
        command.Add(prefix);
        command.Add(file);
        command.Add(overrides);
        command.Add(all);
        var client = new ClientOptions(command, TimeSpan.FromSeconds(5), "How long to wait for each server");

        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (parsed.GetValue(file) is null && parsed.GetValue(overrides) is { Length: > 0 })
                throw CliException.Usage("--set requires --config.", "Add --config FILE, or omit --set to query a running node.");
            var answer = parsed.GetValue(file) is { } path
                ? OfFile(path, parsed.GetValue(overrides), terminal)
                : await OfNodeAsync(parsed, client, terminal, cancellationToken);
            var begins = parsed.GetValue(prefix) ?? "";
            var wanted = answer.Settings.Where(setting => setting.Key.StartsWith(begins, StringComparison.Ordinal)).ToList();
            List<EffectiveSetting> shown = parsed.GetValue(all) ? wanted : [.. wanted.Where(setting => setting.From != EffectiveSetting.Reference)];
            if (client.IsJson(parsed))
                WriteJson(terminal, answer, shown);
            else
                Print(answer, begins, shown, wanted.Count - shown.Count, terminal);
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static Answer OfFile(string path, string[]? overrides, Terminal terminal)
    {
        if (!File.Exists(path))
            throw new CliException(ExitCode.Usage, $"File not found: {path}.", error: "NoFile");
        var settings = NodeSettings.FromFile(path, overrides, terminal.Variables);
        return new Answer(settings.Name, settings.Effective(), settings.Warnings);
    }

    private static async Task<Answer> OfNodeAsync(ParseResult parsed, ClientOptions client, Terminal terminal, CancellationToken cancellationToken)
    {
        using var connection = client.Connect(parsed, terminal);
        var answer = await connection.AskEachOnceAsync(KvRequest.Admin("config"), client.TimeoutOf(parsed), cancellationToken);
        if (!answer.IsSuccess)
            throw AdminQuery.Refusal(answer);
        var read = AdminQuery.Read<Answer>(answer);
        // Nodes of earlier releases do not redact secrets.
        return read with { Settings = [.. read.Settings.Select(setting => setting with { Value = SecretText.OfSetting(setting.Key, setting.Value) })] };
    }

    private static void WriteJson(Terminal terminal, Answer answer, List<EffectiveSetting> settings) => terminal.WriteJsonLine(json =>
    {
        json.WriteStartObject();
        json.WriteString("node", answer.Node);
        json.WriteStartArray("settings");
        foreach (var setting in settings)
        {
            json.WriteStartObject();
            json.WriteString("key", setting.Key);
            json.WriteString("value", setting.Value);
            json.WriteString("from", setting.From);
            if (setting.Line is { } line)
                json.WriteNumber("line", line);
            if (setting.Default is not null)
                json.WriteString("default", setting.Default);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("warnings");
        foreach (var warning in answer.Warnings ?? [])
            json.WriteStringValue(warning);
        json.WriteEndArray();
        json.WriteEndObject();
    });

    // One setting a line, so that keys and values can be copied from a terminal of any width.
    private static void Print(Answer answer, string begins, List<EffectiveSetting> settings, int left, Terminal terminal)
    {
        terminal.WriteLine($"Settings of {answer.Node}");
        var lines = settings.Select(setting => (Text: $"{setting.Key} = {setting.Value.ReplaceLineEndings("\\n")}", Origin: OriginOf(setting))).ToList();
        var width = lines.Select(line => line.Text.Length).Where(length => length <= WidestAligned).DefaultIfEmpty().Max();
        foreach (var (text, origin) in lines)
            terminal.WriteLine($"{text.PadRight(width)}  ({origin})");
        if (left > 0)
            terminal.WriteLine($"{left} more have their default value; --all shows them");
        else if (settings.Count == 0 && begins.Length > 0)
            terminal.WriteLine($"No key begins with '{begins}'");
        foreach (var warning in answer.Warnings ?? [])
            terminal.Error.WriteLine($"Warning: {warning}");
    }

    private static string OriginOf(EffectiveSetting setting)
    {
        if (setting.From == EffectiveSetting.Reference)
            return "default";
        var place = setting.Line is { } line ? string.Create(CultureInfo.InvariantCulture, $"{setting.From}:{line}") : setting.From;
        return setting.Default is { Length: > 0 } value && value != setting.Value ? $"{place}; default {value}" : place;
    }

    private sealed record Answer(string Node, IReadOnlyList<EffectiveSetting> Settings, IReadOnlyList<string>? Warnings);
}
