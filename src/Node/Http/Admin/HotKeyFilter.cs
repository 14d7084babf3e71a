using System.Text.Json;
using System.Text.Json.Nodes;

namespace AkkaKv.Node;

/// <summary>Removes the hot keys that the caller may not read from a status.</summary>
internal static class HotKeyFilter
{
    public static void Apply(ClusterStatus status, AccessControl access, Caller caller)
    {
        if (access.MayRead(caller, [])) return;
        if (status.Load is { } load) load.HotKeys = [.. load.HotKeys.Where(IsReadable)];
        foreach (var member in status.Members)
        {
            // A member's report is forwarded as JSON, because it may have fields that this release does not know.
            if (member.Figures?.Received is not { ValueKind: JsonValueKind.Object } received) continue;
            var report = JsonObject.Create(received)!;
            if (report["load"]?["hotKeys"] is JsonArray keys)
                keys.RemoveAll(key => !IsReadable(new HotKeyInfo { Key = (string?)key?["key"], Key64 = (string?)key?["key64"] }));
            member.Figures = new MemberStatistics { Received = JsonSerializer.SerializeToElement(report, ApiJson.TypeInfo<JsonObject>()) };
        }

        bool IsReadable(HotKeyInfo hot) => access.MayRead(caller, ApiJson.BytesOf(hot.Key, hot.Key64));
    }
}
