using System.Text.Json;
using AkkaKv.Node;
using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>Prints the events of <c>akkakv watch</c> as text or JSON Lines, up to a limit of puts and deletes.</summary>
internal sealed class WatchPrinter(Terminal terminal, WatchKeys request, bool isJson, long limit)
{
    private long _changes;
    private bool _isAnnounced;

    public bool IsAtLimit => _changes >= limit;

    public void Print(WatchBatch batch)
    {
        for (var index = 0; index < batch.Events.Length && !IsAtLimit; index++)
        {
            var item = batch.Events[index];
            var token = index == batch.Events.Length - 1 ? batch.ResumeToken : null;
            if (isJson)
                terminal.WriteJsonLine(json => WriteJson(json, item, token));
            else
                WriteText(item);
            if (item is KeyChanged or KeyDeleted)
                _changes++;
        }

        terminal.Output.Flush();
    }

    private void WriteText(WatchEvent item)
    {
        switch (item)
        {
            case KeyChanged changed when request.OmitsValues:
                terminal.WriteLine($"put\t{FieldText.Of(changed.Key.Span)}");
                break;
            case KeyChanged changed:
                var key = FieldText.Of(changed.Key.Span);
                foreach (var version in changed.Row.Versions.Where(version => !version.IsDeleted))
                    terminal.WriteLine($"put\t{key}\t{FieldText.Of(version.Value.Span)}");
                if (changed.Row.Versions.Length > 1)
                    terminal.Warn($"{key} has {changed.Row.Versions.Length} concurrent versions.");
                break;
            case KeyDeleted deleted:
                terminal.WriteLine($"delete\t{FieldText.Of(deleted.Key.Span)}");
                break;
            case WatchReset:
                terminal.WriteLine("reset");
                terminal.Warn("Changes may have been missed. All existing keys follow.");
                break;
            case WatchCaughtUp when !_isAnnounced:
                _isAnnounced = true;
                if (request is { IsPrefix: true, IncludesExisting: true, ResumeToken: "", Key.IsEmpty: false } && _changes == 0)
                    terminal.Warn("No keys match the prefix yet. Prefixes are case-sensitive and do not support wildcards.");
                terminal.Error.WriteLine(
                    $"Watching the {(request.IsPrefix ? "prefix" : "key")} {KvJson.Display(request.Key.Span)}. Press Ctrl-C to stop.");
                break;
        }
    }

    private void WriteJson(Utf8JsonWriter json, WatchEvent item, string? resumeToken)
    {
        json.WriteStartObject();
        json.WriteString("type", WatchEventResponse.TypeOf(item));
        switch (item)
        {
            case KeyChanged changed:
                new KvRow(changed.Key.ToArray(), [.. changed.Row.Versions.Select(VersionOf)]).WriteFields(json);
                json.WriteString("etag", changed.Row.ETag);
                break;
            case KeyDeleted deleted:
                json.WriteBytes("key", deleted.Key.Span);
                break;
            case WatchReset reset:
                json.WriteString("reason", reset.Reason.ToString());
                break;
        }

        if (resumeToken is not null)
            json.WriteString("resumeToken", resumeToken);
        json.WriteEndObject();
    }

    private KvVersion VersionOf(VersionedValue version) => new(
        version.IsDeleted ? null : version.Value.ToArray(),
        version.Version,
        version.ContentType.Length > 0 ? version.ContentType : null,
        version.ExpiresAtUnixMilliseconds is { } end ? ApiJson.TimeOf(end) : null)
    {
        IsValueOmitted = request.OmitsValues,
    };
}
