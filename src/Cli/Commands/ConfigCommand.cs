using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using AkkaKv.Node;

namespace AkkaKv.Cli;

internal static class ConfigCommand
{
    /// <summary>The source column is aligned for lines up to this length.</summary>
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
            var response = parsed.GetValue(file) is { } path
                ? OfFile(path, parsed.GetValue(overrides), terminal, client.IsJson(parsed))
                : await OfNodeAsync(parsed, client, terminal, cancellationToken);
            var keyPrefix = parsed.GetValue(prefix) ?? "";
            var wanted = response.Settings.Where(setting => setting.Key.StartsWith(keyPrefix, StringComparison.Ordinal)).ToList();
            var shown = wanted.Where(setting => parsed.GetValue(all) || setting.From != EffectiveSetting.Reference).ToList();
            if (client.IsJson(parsed))
                WriteJson(terminal, response, shown);
            else
                Print(response, keyPrefix, shown, wanted.Count - shown.Count, terminal);
            return (int)ExitCode.Success;
        });
        return command;
    }

    private static ConfigResponse OfFile(string path, string[]? overrides, Terminal terminal, bool isJson)
    {
        if (!File.Exists(path))
            throw new CliException(ExitCode.Usage, $"File not found: {path}.", error: "NoFile");
        var settings = NodeSettings.FromFile(path, overrides, terminal.Variables);
        var hasCluster = AkkaKvNode.CheckAgainstStoredRing(settings);
        if (!hasCluster && settings.RequiresLogin && !isJson)
        {
            terminal.Error.WriteLine(
                $"Note: This node requires logins, and no cluster was found in {settings.DataDirectory}. In an existing cluster that "
                + "does not enforce access control, it starts only with akkakv.security.allow-anonymous = on.");
        }

        return new ConfigResponse
        {
            Node = settings.Name,
            Settings = [.. settings.Effective().Select(SettingInfo.Of)],
            Warnings = settings.Warnings,
        };
    }

    private static async Task<ConfigResponse> OfNodeAsync(
        ParseResult parsed, ClientOptions client, Terminal terminal, CancellationToken cancellationToken)
    {
        using var connection = client.Connect(parsed, terminal);
        var response = await connection.TryEachServerAsync(KvRequest.Admin("config"), client.TimeoutOf(parsed), cancellationToken);
        if (!response.IsSuccess)
            throw AdminQuery.Refusal(response);
        return AdminQuery.Read<ConfigResponse>(response);
    }

    private static void WriteJson(Terminal terminal, ConfigResponse response, List<SettingInfo> settings) => terminal.WriteJsonLine(
        json => JsonSerializer.Serialize(json, response with { Settings = settings }, ApiJson.TypeInfo<ConfigResponse>()));

    // Prints one setting per line instead of a table, so keys and values can be copied from a terminal of any width.
    private static void Print(ConfigResponse response, string keyPrefix, List<SettingInfo> settings, int hidden, Terminal terminal)
    {
        terminal.WriteLine($"Settings of {response.Node}");
        var lines = settings
            .Select(setting => (Text: $"{setting.Key} = {setting.Value.ReplaceLineEndings("\\n")}", Origin: OriginOf(setting))).ToList();
        var width = lines.Select(line => line.Text.Length).Where(length => length <= WidestAligned).DefaultIfEmpty().Max();
        foreach (var (text, origin) in lines)
            terminal.WriteLine($"{text.PadRight(width)}  ({origin})");
        if (hidden > 0)
            terminal.WriteLine($"{hidden} other settings use their defaults; --all shows them");
        else if (settings.Count == 0 && keyPrefix.Length > 0)
            terminal.WriteLine($"No setting starts with '{keyPrefix}'");
        foreach (var warning in response.Warnings)
            terminal.Error.WriteLine($"Warning: {warning}");
    }

    private static string OriginOf(SettingInfo setting)
    {
        if (setting.From == EffectiveSetting.Reference)
            return "default";
        var place = setting.Line is { } line ? string.Create(CultureInfo.InvariantCulture, $"{setting.From}:{line}") : setting.From;
        return setting.Default is { Length: > 0 } value && value != setting.Value ? $"{place}; default {value}" : place;
    }
}
