using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace AkkaKv.Node;

/// <summary>Converts settings to Akka's <see cref="Config"/>.</summary>
internal static class AkkaConfig
{
    /// <summary>The name of every node's actor system.</summary>
    public const string SystemName = "akkakv";

    public static Config Of(SettingTree settings) => new(new HoconRoot(ValueOf(settings)));

    private static HoconValue ValueOf(SettingValue value)
    {
        var result = new HoconValue();
        switch (value)
        {
            case SettingTree section:
                var fields = new HoconObject();
                foreach (var (name, values) in section.Fields) fields.Items[name] = ValueOf(values[^1]);
                result.AppendValue(fields);
                break;
            case SettingList list:
                var items = new HoconArray();
                items.AddRange(list.Items.Select(ValueOf));
                result.AppendValue(items);
                break;
            case SettingText text:
                result.AppendValue(new HoconLiteral { Value = text.Text });
                break;
        }

        return result;
    }
}
