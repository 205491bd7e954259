// Reads the XML responses of S3 and STS. Thread-safe.
#ifndef RINGLEADER_COMMON_AWS_XML_H_
#define RINGLEADER_COMMON_AWS_XML_H_

#include <sstream>
#include <string>

#include "boost/property_tree/xml_parser.hpp"

namespace ringleader {

using XmlTree = boost::property_tree::ptree;

// Returns the element `root`, or an empty one.
inline XmlTree ParseXml(const std::string& text, const char* root) {
  XmlTree tree;
  std::istringstream in(text);
  try {
    boost::property_tree::read_xml(in, tree);
  } catch (const boost::property_tree::xml_parser_error&) {
    return {};
  }
  const auto found = tree.get_child_optional(root);
  return found ? *found : XmlTree();
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_AWS_XML_H_
