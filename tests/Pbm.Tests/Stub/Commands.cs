// A stub of Petabridge.Cmd.Common. The node uses only the members that public samples show; the others serve the tests.
namespace Petabridge.Cmd;

/// <summary>One argument of a command.</summary>
public sealed record ArgumentDefinition(string Name, string Description, bool IsMandatory, IReadOnlyList<string> Switches);

/// <summary>Describes an argument.</summary>
public sealed class ArgumentDefinitionBuilder
{
    private readonly List<string> _switches = [];
    private string _name = "";
    private string _description = "";
    private bool _isMandatory;

    public ArgumentDefinitionBuilder WithName(string name)
    {
        _name = name;
        return this;
    }

    public ArgumentDefinitionBuilder WithDescription(string description)
    {
        _description = description;
        return this;
    }

    public ArgumentDefinitionBuilder IsMandatory(bool isMandatory)
    {
        _isMandatory = isMandatory;
        return this;
    }

    public ArgumentDefinitionBuilder WithSwitch(string name)
    {
        _switches.Add(name);
        return this;
    }

    public ArgumentDefinition Build() => new(_name, _description, _isMandatory, _switches);
}

/// <summary>A command and its arguments.</summary>
public sealed record CommandDefinition(string Name, string Description, IReadOnlyList<ArgumentDefinition> Arguments);

/// <summary>Describes a command.</summary>
public sealed class CommandDefinitionBuilder
{
    private readonly List<ArgumentDefinition> _arguments = [];
    private string _name = "";
    private string _description = "";

    public CommandDefinitionBuilder WithName(string name)
    {
        _name = name;
        return this;
    }

    public CommandDefinitionBuilder WithDescription(string description)
    {
        _description = description;
        return this;
    }

    public CommandDefinitionBuilder WithArgument(Action<ArgumentDefinitionBuilder> argument)
    {
        var builder = new ArgumentDefinitionBuilder();
        argument(builder);
        _arguments.Add(builder.Build());
        return this;
    }

    public CommandDefinition Build() => new(_name, _description, _arguments);
}

/// <summary>Commands under one word.</summary>
public sealed class CommandPalette(string moduleName, IEnumerable<CommandDefinition> commands)
{
    public string ModuleName { get; } = moduleName;

    public IReadOnlyList<CommandDefinition> Commands { get; } = [.. commands];
}

/// <summary>What a client of pbm has typed.</summary>
public sealed record Command(string Palette, string Name, IReadOnlyList<Tuple<string, string>> Arguments);

/// <summary>A command's arguments. The samples never name the real type, so the node must let the compiler infer it.</summary>
public sealed class StubArguments(Command command, CommandDefinition definition)
{
    public IEnumerable<string> ArgumentValues(string name)
    {
        var switches = definition.Arguments.Single(argument => argument.Name == name).Switches;
        return command.Arguments.Where(argument => switches.Contains(argument.Item1)).Select(argument => argument.Item2);
    }
}

/// <summary>A line of the answer; the final one ends it.</summary>
public class CommandResponse(string text, bool final = true)
{
    public static CommandResponse Empty { get; } = new("");

    public string Text { get; } = text;

    public bool Final { get; } = final;
}

/// <summary>The answer is that it cannot be done.</summary>
public sealed class ErroredCommandResponse(string error) : CommandResponse(error);
